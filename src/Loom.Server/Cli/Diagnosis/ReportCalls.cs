using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Client;
using Loom.Store.Inspection;
using ClusterService = Loom.Client.Protos.Admin.Cluster.ClusterClient;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// Gets the reports of members from their client ports. That needs neither a quorum nor the role root.
/// </summary>
internal static class ReportCalls
{
    private static readonly TimeSpan MemberTimeout = TimeSpan.FromSeconds(1.5);

    /// <summary>Asks the client's endpoint for its own report.</summary>
    /// <param name="client">The client of the endpoint. Its own timeout limits the time to connect.</param>
    /// <param name="timeout">
    /// How long the login and the request may take together, once the client has connected. If it is null, they get the
    /// client's own timeout.
    /// </param>
    /// <exception cref="CommandException">The call failed, or the response has another form.</exception>
    public static async Task<MemberReport> ReadAsync(CommandClient client, TimeSpan? timeout = null)
    {
        ClusterStatusResponse response = await client.ReadAsync(
            (invoker, call) => new ClusterService(invoker).StatusAsync(new ClusterStatusRequest(), call),
            timeout
        );
        return ReportJson.Read(response.Report)
            ?? throw CommandException.Failure(
                $"{client.LastEndpoint} sent a report that this version of loom cannot read",
                "use the version of loom that the node has"
            );
    }

    /// <summary>Returns the report of the first endpoint that responds.</summary>
    public static async Task<MemberReport> FirstAsync(CommandSession session)
    {
        try
        {
            return await ReadAsync(session.Client);
        }
        catch (CommandException exception) when (exception.IsUnimplemented)
        {
            throw CommandException.Failure(
                "this server speaks etcd's API but is no Loom node",
                "use: etcdctl endpoint status"
            );
        }
    }

    /// <summary>
    /// Asks a member for its own status report, and returns null if it does not respond. It makes no call if
    /// <paramref name="first"/>, a report that was fetched before, is already that member's.
    /// </summary>
    public static async Task<MemberReport?> OwnAsync(
        ClusterMember member,
        MemberReport first,
        CommandSession session
    ) =>
        member.Id == first.MemberId ? first : await AskAsync(own => Is(own, member, first), member.ClientUrls, session);

    /// <summary>
    /// Asks one member for its report, trying its URLs in turn. Returns null if that member responds at none of them.
    /// </summary>
    public static Task<MemberReport?> AskAsync(
        ulong member,
        ulong cluster,
        IEnumerable<string> urls,
        CommandSession session
    ) => AskAsync(own => own.MemberId == member && own.ClusterId == cluster, urls, session);

    /// <summary>
    /// Returns whether a report is that of a member which <paramref name="lister"/> lists. An emptied member knows the
    /// members of its cluster only by the names in its options.
    /// </summary>
    private static bool Is(MemberReport own, ClusterMember member, MemberReport lister) =>
        (own.MemberId == member.Id && own.ClusterId == lister.ClusterId)
        || (own.ClusterId != 0 && own.ClusterId == lister.HeardClusterId && own.Name == member.Name);

    private static async Task<MemberReport?> AskAsync(
        Func<MemberReport, bool> isMeant,
        IEnumerable<string> urls,
        CommandSession session
    )
    {
        foreach (string url in urls.Where(session.Client.MayFollow))
        {
            try
            {
                await using CommandClient client = session.Client.At([url], MemberTimeout);
                MemberReport own = await ReadAsync(client);

                // Check who responded. Behind a wrong or shared address it may be another member.
                if (isMeant(own))
                {
                    return own;
                }
            }
            catch (CommandException)
            {
                // Try the next address, if there is one.
            }
        }

        return null;
    }
}
