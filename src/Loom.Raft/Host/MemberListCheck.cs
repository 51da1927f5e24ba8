using System.Net;
using System.Net.Sockets;
using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Finds out whether the members that the options list are in another cluster than this member (rule H7). That happens
/// if servers were first started without their list: each has formed its own cluster, and ignores the list since.
/// </summary>
/// <remarks>
/// A list may also be merely out of date, so the listed members are asked. A cluster that has most of them asks none,
/// because one stray server must not take a working cluster out of service.
/// </remarks>
internal sealed class MemberListCheck(HostContext context, RunningReplica running)
{
    private const long Interval = 1_000_000_000;

    private readonly AddressDialler dialler = new(context.Settings.Channels, context.Settings.Tls, context.Now);

    // The names of those that were last heard in another cluster. Silence changes nothing, or this member would get
    // traffic during each restart of the others. Only the asking thread uses it.
    private readonly SortedSet<string> foreign = new(StringComparer.Ordinal);
    private long askAt;

    /// <summary>Starts a round of questions on its own thread, if one is due. The loop calls it.</summary>
    public void Run(Configuration cluster, long at)
    {
        if (at < askAt || running.Board.IsCheckingList)
        {
            return;
        }
        askAt = at + Interval;
        StartRound(cluster);
    }

    private void StartRound(Configuration cluster)
    {
        IReadOnlyList<InitialMember> listed = context.Options.InitialCluster;
        InitialMember[] absent =
        [
            .. listed.Where(one =>
                one.Name != context.Options.Name && cluster.Members.All(member => member.Name != one.Name)
            ),
        ];
        if (absent.Length == 0 || 2 * absent.Length < listed.Count)
        {
            running.Board.OtherCluster = null;
            return;
        }
        running.Board.IsCheckingList = true;
        context.NewThread("loom list check", () => AskAll(absent)).Start();
    }

    private void AskAll(InitialMember[] absent)
    {
        foreign.IntersectWith(absent.Select(member => member.Name));
        foreach (InitialMember member in absent.TakeWhile(_ => !context.IsStopping))
        {
            if (member.PeerUrls.Select(FetchHello).FirstOrDefault(hello => hello is not null) is not { } theirs)
            {
                continue;
            }
            _ = foreign.Remove(member.Name);
            if (theirs.Name == member.Name && IsOfOtherCluster(theirs))
            {
                _ = foreign.Add(member.Name);
            }
        }
        string? problem = foreign.Count == 0 ? null : Describe();
        if (problem is not null && problem != running.Board.OtherCluster)
        {
            context.Log.LogError(RaftEvents.PeerRefused, "{Problem}", problem);
        }
        running.Board.OtherCluster = problem;
        running.Board.IsCheckingList = false;
    }

    // A copy at the address of a retired member must not affect its original (rule H5).
    private bool IsOfOtherCluster(PeerHello theirs) =>
        theirs.ClusterId != 0
        && theirs.ClusterId != running.Directory.Identity.ClusterId
        && !RestoreOrigin.IsCopy(theirs.Origin);

    /// <summary>Returns what the member at this URL says about itself, or null if it cannot be reached.</summary>
    private PeerHello? FetchHello(string url)
    {
        PeerHello own = PeerHello.Untold(ChannelKind.Inquiry) with
        {
            TokenHash = InitialConfiguration.TokenHash(running.Directory.Identity.Token),
            Name = context.Options.Name,
            PeerUrls =
            [
                .. context
                    .Options.InitialCluster.Where(one => one.Name == context.Options.Name)
                    .SelectMany(one => one.PeerUrls),
            ],
        };
        try
        {
            PeerAddress address = PeerAddress.Parse(url);
            return dialler
                .Resolve(address)
                .Select(at => AskAt(address, at, own))
                .FirstOrDefault(hello => hello is not null);
        }
        catch (Exception e) when (e is IOException or RaftException)
        {
            return null;
        }
    }

    private PeerHello? AskAt(PeerAddress address, IPEndPoint at, PeerHello own)
    {
        try
        {
            return dialler.Greet(address, at, own, static (connection, response) =>
            {
                connection.Dispose();
                return response.Self;
            });
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            return null;
        }
    }

    private string Describe() =>
        $"The list of members names {string.Join(", ", foreign)} of another cluster, with other data. So {context.Options.Name} is not ready. "
        + "To make one cluster, save a backup of the one whose data counts. Stop all listed members, move their data directories aside, and keep them. "
        + "Then restore that backup on each member, with --replaces and the id of that cluster. "
        + "If the clusters are meant to be apart, correct the list (--initial-cluster, LoomOptions.InitialCluster).";
}
