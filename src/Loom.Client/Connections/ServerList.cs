using Loom.Client.Options;
using Loom.Client.Protos;

namespace Loom.Client.Connections;

/// <summary>
/// The servers that a client knows of: its configured endpoints, and the members that its last ready server has named.
/// </summary>
internal sealed class ServerList(ClientSettings settings)
{
    // Credentials that were given for TLS never go to a port without it.
    private readonly bool needsTls = settings.Endpoints.Any(ClientSettings.IsSecure);
    private Dictionary<Uri, string> datacenters = [];

    public void Learn(IReadOnlyList<MemberAddress> members)
    {
        if (members.Count == 0)
        {
            return;
        }

        datacenters = [];
        foreach (MemberAddress member in members)
        {
            // A member's Unix socket is on that member's machine. On this machine, any program may own the same path.
            if (
                !SocketUrl.IsMeant(member.ClientUrl)
                && ClientSettings.UrlOf(member.ClientUrl, needsTls) is { } url
                && (!needsTls || url.Scheme == "https")
            )
            {
                datacenters[url] = member.Datacenter;
            }
        }
    }

    /// <summary>
    /// Returns the servers in the order in which to try them. Those in the client's datacenter come first, and
    /// <paramref name="leaving"/> comes last. Among equals the configured endpoints come first, because the operator
    /// knows that they can be reached. The rest of the order is random, so that clients spread over the servers.
    /// </summary>
    public Uri[] InOrder(Uri? leaving)
    {
        Uri[] all = [.. settings.Endpoints.Union(settings.FollowMembers ? datacenters.Keys : [])];
        if (!settings.IsForCommand)
        {
            Random.Shared.Shuffle(all);
        }

        return [.. all.OrderBy(url => (url == leaving, IsAway(url), !settings.Endpoints.Contains(url)))];
    }

    /// <summary>
    /// Returns whether the server is known to be outside the client's datacenter. The datacenter of an observer or a
    /// load balancer is not known, so they never count as away.
    /// </summary>
    public bool IsAway(Uri url) =>
        settings.Datacenter is { } home && datacenters.TryGetValue(url, out string? known) && known != home;
}
