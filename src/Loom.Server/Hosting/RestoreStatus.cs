using System.Net.Sockets;
using System.Text;
using Loom.Platform;
using Loom.Server.Configuration;

namespace Loom.Server.Hosting;

/// <summary>Tells <c>loom status</c> on the same machine where the restore of this node is.</summary>
/// <remarks>
/// The client port stays closed during a restore, because a client that is refused knows that its write was not
/// applied, and tries the next member at once. So the text is served under a name in Linux's abstract socket namespace,
/// which has the number of that port. On other systems this class does nothing.
/// </remarks>
internal sealed class RestoreStatus : IDisposable
{
    private const int MaxBytes = 512;
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(1);

    private readonly List<Socket> listeners = [];
    private volatile string? text;

    /// <summary>A sentence about the restore, or null while none runs.</summary>
    public string? Text
    {
        get => text;
        set => text = value;
    }

    /// <summary>Returns the sentence of the node that will open a client port on this machine, or null if none restores.</summary>
    public static async Task<string?> ReadAsync(int port)
    {
        if (!NativeCalls.IsLinux)
        {
            return null;
        }

        using CancellationTokenSource limit = new(ReadTimeout);
        using Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            byte[] bytes = new byte[MaxBytes];
            await socket.ConnectAsync(NameOf(port), limit.Token);
            int count = await socket.ReceiveAsync(bytes, limit.Token);
            return count == 0 ? null : Encoding.UTF8.GetString(bytes, 0, count);
        }
        catch (Exception exception) when (exception is SocketException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Serves the text until this object is disposed of, if the settings ask for a restore.</summary>
    public async Task ServeAsync(ServeSettings settings)
    {
        if (NativeCalls.IsLinux && settings.Store.RestoreFrom.Length > 0)
        {
            await Task.WhenAll(
                settings.ListenClientUrls.Select(url => new Uri(url).Port).Distinct().Select(ServeAsync)
            );
        }
    }

    public void Dispose() => listeners.ForEach(listener => listener.Dispose());

    private static UnixDomainSocketEndPoint NameOf(int port) =>
        new(NativeCalls.AbstractSocketName($"loom restore for port {port}"));

    private async Task ServeAsync(int port)
    {
        Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listeners.Add(listener);
        try
        {
            listener.Bind(NameOf(port));
            listener.Listen();
            while (true)
            {
                using Socket caller = await listener.AcceptAsync();

                // The text fits into the socket's buffer, so no caller can make this wait.
                _ = caller.Send(Encoding.UTF8.GetBytes(Text ?? ""), SocketFlags.None, out _);
            }
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // The store is open. Or another node restores with the same port on another address, and has the name.
        }
    }
}
