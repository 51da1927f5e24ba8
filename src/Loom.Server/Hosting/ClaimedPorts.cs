using System.IO.Hashing;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Loom.Client.Options;
using Loom.Platform;
using Loom.Store.Options;

namespace Loom.Server.Hosting;

/// <summary>
/// Says to other nodes on this machine which client ports this one is about to open. Members that are started together
/// would all find one port free, form their cluster, and fail only then.
/// </summary>
/// <remarks>
/// The names are in the kernel's abstract namespace. As ports do, they belong to the network namespace, and go with the
/// process. Listening at once would be simpler, but clients would wait on a port that nothing serves yet.
/// </remarks>
internal sealed class ClaimedPorts : IDisposable
{
    private readonly List<Socket> names = [];

    /// <exception cref="SocketException">AddressAlreadyInUse: another node is about to open it.</exception>
    public void Add(IPEndPoint endpoint)
    {
        if (endpoint.Port != 0)
        {
            Claim($"loom client port {endpoint}");
        }
    }

    /// <exception cref="ConfigurationException">Another node is about to open it.</exception>
    public void Add(SocketUrl socket)
    {
        try
        {
            // The path itself may be too long for a name.
            Claim($"loom client socket {Convert.ToHexString(XxHash128.Hash(Encoding.UTF8.GetBytes(socket.Path)))}");
        }
        catch (SocketException)
        {
            throw SocketFile.InUse(socket);
        }
    }

    public void Dispose()
    {
        foreach (Socket name in names)
        {
            name.Dispose();
        }
    }

    private void Claim(string text)
    {
        if (NativeCalls.IsLinux)
        {
            Socket name = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            names.Add(name);
            name.Bind(new UnixDomainSocketEndPoint(NativeCalls.AbstractSocketName(text)));
        }
    }
}
