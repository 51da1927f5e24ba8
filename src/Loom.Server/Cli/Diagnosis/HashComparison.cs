using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Cluster;
using Loom.Server.Errors;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>Runs <c>loom doctor --hashes</c>, which shows which members hold the same keys and history.</summary>
internal static class HashComparison
{
    public static async Task<int> RunAsync(CommandSession session)
    {
        StatusSurvey survey = await StatusSurvey.TakeAsync(session);
        ulong asked = (await ReportCalls.FirstAsync(session)).MemberId;

        // Compare at the newest revision that all members have applied.
        long revision = survey.Responses.Select(own => own.Revision).Where(own => own > 0).DefaultIfEmpty().Min();
        Dictionary<ulong, string> disputes = Disputes(survey.Responses);
        List<HashOutput> hashes = [];
        foreach (StatusRow row in survey.Rows)
        {
            IEnumerable<string> urls =
                row.Member.Id == asked
                    ? [session.Client.LastEndpoint!]
                    : row.Member.ClientUrls.Where(session.Client.MayFollow);
            HashOutput hash = await AskAsync(session, row.Member, urls, revision);
            hashes.Add(
                disputes.TryGetValue(row.Member.Id, out string? dispute) ? hash with { Problem = dispute } : hash
            );
        }

        session.Data.Records(
            hashes,
            hash => hash,
            "members",
            ["MEMBER", "REVISION", "COMPACTED", "HASH"],
            hash => [hash.Member, $"{hash.Revision}", $"{hash.CompactedRevision}", hash.Problem ?? hash.Hash!]
        );

        // A hash covers the history, so only members with the same compacted revision can be compared.
        ILookup<long?, string?> alike = hashes.ToLookup(hash => hash.CompactedRevision, hash => hash.Hash);
        return disputes.Count > 0 || alike.Any(same => same.Distinct().Count() > 1) ? ExitCode.Unhealthy
            : alike.Count > 1 || alike.Contains(null) ? ExitCode.Warning
            : ExitCode.Ok;
    }

    /// <summary>
    /// Describes, by id, the members that have applied the same entries with different results. The hashes at a common
    /// revision miss that if one member has applied the last write, and another has refused it.
    /// </summary>
    internal static Dictionary<ulong, string> Disputes(IEnumerable<MemberReport> reports) =>
        reports
            .Where(own => own is { AppliedIndex: > 0, IsObserver: false })
            .DistinctBy(own => own.MemberId)
            .GroupBy(own => (own.ClusterId, own.AppliedIndex))
            .Where(same => same.DistinctBy(own => own.ApplyHash).Count() > 1)
            .SelectMany(same => same)
            .ToDictionary(own => own.MemberId, own => $"disputed: {own.ApplyHash} at revision {own.Revision}");

    private static async Task<HashOutput> AskAsync(
        CommandSession session,
        ClusterMember member,
        IEnumerable<string> urls,
        long revision
    )
    {
        HashOutput none = new(
            MemberTable.NameOf(member),
            revision,
            null,
            null,
            "it cannot be reached: no client URL is known"
        );
        foreach (string url in urls)
        {
            try
            {
                await using CommandClient client = session.Client.At([url]);
                StateHashResponse own = await client.ReadAsync(
                    (invoker, call) => new Upkeep.UpkeepClient(invoker).HashAsync(new() { Revision = revision }, call)
                );
                if (own.Member == member.Id)
                {
                    return none with
                    {
                        CompactedRevision = own.CompactRevision,
                        Hash = $"{own.Hash:x8}",
                        Problem = null,
                    };
                }

                none = none with { Problem = $"another member responds at {url}" };
            }
            catch (CommandException exception)
            {
                none = none with { Problem = exception.Message };
            }
        }

        return none;
    }
}
