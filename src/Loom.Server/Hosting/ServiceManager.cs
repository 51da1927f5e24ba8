using System.Net.Sockets;
using Microsoft.Extensions.Hosting.Systemd;

namespace Loom.Server.Hosting;

/// <summary>
/// Reports the node's state to systemd, if systemd started it. A message that cannot be sent only causes a warning.
/// </summary>
/// <param name="say">Writes a line for the operator.</param>
internal sealed class ServiceManager(Action<string> say)
{
    private readonly SystemdNotifier systemd = new();

    /// <summary>
    /// Reports that the node has started, which lets <c>systemctl start</c> return, and sets the line of <c>systemctl
    /// status</c>. It may be called repeatedly.
    /// </summary>
    public void Started(string status) => Send(new ServiceState("READY=1\nSTATUS=" + status.ReplaceLineEndings(" ")));

    /// <summary>
    /// Sets the line of <c>systemctl status</c> during a restore, and asks for five more minutes. The unit's timeout
    /// would otherwise end a long restore, again at each start.
    /// </summary>
    public void StillStarting(string status) =>
        Send(new ServiceState("EXTEND_TIMEOUT_USEC=300000000\nSTATUS=" + status.ReplaceLineEndings(" ")));

    public void Stopping() => Send(new ServiceState("STOPPING=1\nSTATUS=stopping"));

    private void Send(ServiceState state)
    {
        try
        {
            systemd.Notify(state);
        }
        catch (SocketException exception)
        {
            say($"warning: the node cannot tell systemd its state through NOTIFY_SOCKET: {exception.Message}");
        }
    }
}
