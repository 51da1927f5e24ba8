using System.Net.Sockets;
using Loom.Client.Options;
using Loom.Store.Options;

namespace Loom.Server.Hosting;

/// <summary>
/// The file of a Unix socket for clients. A node that was killed leaves it behind, and it must go before the next start.
/// Unlike etcd, the node deletes neither a socket that is served nor a file of another kind.
/// </summary>
internal static class SocketFile
{
    // What open(2) says of a socket: ENXIO on Linux, EOPNOTSUPP on macOS.
    private const int NoSuchDevice = 6;
    private const int NotSupported = 102;

    /// <exception cref="ConfigurationException">The socket cannot be made.</exception>
    public static void RequireFree(SocketUrl url)
    {
        try
        {
            if (Path.Exists(url.Path))
            {
                RequireStale(url);
                File.Delete(url.Path);
            }

            // .NET deletes the file when the socket is closed.
            using Socket trial = NewSocket();
            trial.Bind(url.EndPoint);
        }
        catch (Exception exception) when (exception is SocketException or IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                $"cannot listen on {url}: {exception.Message}",
                $"make the directory {Path.GetDirectoryName(url.Path)}, and let this user write it"
            );
        }
    }

    public static ConfigurationException InUse(SocketUrl url) =>
        new(
            $"cannot listen on {url}: the socket is in use",
            "stop what uses it (ss -lxp shows it), or choose another path in --listen-client-urls"
        );

    private static void RequireStale(SocketUrl url)
    {
        if (!IsSocket(url.Path))
        {
            throw new ConfigurationException(
                $"cannot listen on {url}: the path exists, and is no socket of this user",
                "delete it, or choose another path in --listen-client-urls"
            );
        }

        // A frozen server with a full backlog would block the call.
        using Socket caller = NewSocket();
        caller.Blocking = false;
        try
        {
            caller.Connect(url.EndPoint);
        }
        catch (SocketException exception)
        {
            if (exception.SocketErrorCode == SocketError.ConnectionRefused)
            {
                return;
            }
        }

        throw InUse(url);
    }

    private static bool IsSocket(string path)
    {
        try
        {
            // For writing too, so that a named pipe does not block.
            File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite).Dispose();
            return false;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return exception.HResult is NoSuchDevice or NotSupported;
        }
    }

    private static Socket NewSocket() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
}
