using System.Net.Sockets;
using Loom.Client.Options;
using Loom.Core.Options;

namespace Loom.Server.Hosting;

/// <summary>
/// Prepares the path of a Unix socket for clients. A node that was killed leaves the socket's file behind, and the next
/// start must delete it. Unlike etcd, the node deletes neither a socket that is still served nor a file of another
/// kind.
/// </summary>
internal static class SocketFile
{
    // The errors that open(2) returns for a socket: ENXIO on Linux, and EOPNOTSUPP on macOS.
    private const int NoSuchDevice = 6;
    private const int NotSupported = 102;

    /// <summary>
    /// Deletes a stale socket file at the URL's path, and checks that a new socket can be bound there.
    /// </summary>
    /// <exception cref="ConfigurationException">The socket is in use, or cannot be created.</exception>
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

        // Connect without blocking, because a frozen server with a full backlog would block the call.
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
            // Open for writing too, so that the call does not block on a named pipe.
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
