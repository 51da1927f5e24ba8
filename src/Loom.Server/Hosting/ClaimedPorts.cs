using System.IO.Hashing;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Loom.Client.Options;
using Loom.Core.Options;
using Loom.Platform;

namespace Loom.Server.Hosting;

/// <summary>
/// Reserves the client ports that this node is about to open, against other nodes on the same machine.
/// </summary>
/// <remarks>
/// <para>Members that start together would otherwise all find the same port free, form their cluster, and fail only
/// then. Listening at once would be simpler, but clients would wait on a port that nothing serves yet.</para>
/// <para>A reservation is a name in Linux's abstract socket namespace. Like a port, the name belongs to the network
/// namespace and is released when the process ends. On other systems this class does nothing.</para>
/// </remarks>
internal sealed class ClaimedPorts : IDisposable
{
    private readonly List<Socket> names = [];

    /// <summary>Reserves a TCP endpoint, unless its port is 0.</summary>
    /// <exception cref="SocketException">Another node is about to open the endpoint
    /// (<c>AddressAlreadyInUse</c>).</exception>
    public void Add(IPEndPoint endpoint)
    {
        if (endpoint.Port != 0)
        {
            Claim($"loom client port {endpoint}");
        }
    }

    /// <summary>Reserves the path of a Unix socket.</summary>
    /// <exception cref="ConfigurationException">Another node is about to open the socket.</exception>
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
