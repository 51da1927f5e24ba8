using Loom.Client.Options;
using Loom.Client.Protos;

namespace Loom.Client.Connections;

/// <summary>The servers that a client knows of: its endpoints, and the members as its last ready server named them.</summary>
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
            // A member's socket is on that member's machine. The same path here may be any program's.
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
    /// Those of the client's datacenter come first, and the one that it leaves comes last. Among equals the endpoints
    /// come first, because the operator knows that they can be reached. The rest is random, so that clients spread.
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

    /// <summary>False also where the datacenter is not known, as that of an observer or a load balancer.</summary>
    public bool IsAway(Uri url) =>
        settings.Datacenter is { } home && datacenters.TryGetValue(url, out string? known) && known != home;
}
