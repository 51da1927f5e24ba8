using Loom.Server.Cli.Client;
using Loom.Server.Cli.Cluster;
using Loom.Server.Errors;
using Loom.Store.Inspection;
using Wire = Loom.Client.Protos.Etcd;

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
        List<HashOutput> hashes = [];
        foreach (StatusRow row in survey.Rows)
        {
            IEnumerable<string> urls =
                row.Member.Id == asked
                    ? [session.Client.LastEndpoint!]
                    : row.Member.ClientUrls.Where(session.Client.MayFollow);
            hashes.Add(await AskAsync(session, row.Member, urls, revision));
        }

        session.Data.Records(
            hashes,
            hash => hash,
            "members",
            ["MEMBER", "REVISION", "COMPACTED", "HASH"],
            hash => [hash.Member, $"{hash.Revision}", $"{hash.CompactedRevision}", hash.Hash ?? hash.Problem!]
        );

        // A hash covers the history, so only members with the same compacted revision can be compared.
        ILookup<long?, string?> alike = hashes.ToLookup(hash => hash.CompactedRevision, hash => hash.Hash);
        return alike.Any(same => same.Distinct().Count() > 1) ? ExitCode.Unhealthy
            : alike.Count > 1 || alike.Contains(null) ? ExitCode.Warning
            : ExitCode.Ok;
    }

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
                Wire.HashKVResponse own = await client.ReadAsync(
                    (invoker, call) =>
                        new Wire.Maintenance.MaintenanceClient(invoker).HashKVAsync(new() { Revision = revision }, call)
                );
                if (own.Header.MemberId == member.Id)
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
