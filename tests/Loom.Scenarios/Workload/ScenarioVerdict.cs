using System.Collections.Concurrent;
using Google.Protobuf;
using Loom.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.Simulation.Checkers;
using Loom.Simulation.History;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Workload;

/// <summary>
/// After the faults: all replicas equal, every acknowledged write present, and the history linearizable, checked by the
/// revisions that the replicas hold.
/// </summary>
internal static class ScenarioVerdict
{
    public static async Task CheckAsync(ProcessCluster cluster, ScenarioWorkload workload)
    {
        await cluster.WaitUntilServingAsync();
        RangeResponse everything = await cluster
            .Members[0]
            .Kv()
            .RangeAsync(
                new RangeRequest
                {
                    Key = ByteString.CopyFromUtf8("\0"),
                    CountOnly = true,
                    RangeEnd = ByteString.CopyFromUtf8("\0"),
                },
                deadline: DateTime.UtcNow.AddSeconds(60)
            );
        long last = everything.Header.Revision;
        await CheckHashesAsync(cluster, last);
        RevisionChecker.Check([.. workload.Operations], await RevisionsAsync(cluster, last));
    }

    private static async Task CheckHashesAsync(ProcessCluster cluster, long revision)
    {
        SortedDictionary<string, uint> hashes = new(StringComparer.Ordinal);
        foreach (MemberProcess node in cluster.Members)
        {
            // A linearizable read first: the replica has then applied what the first one answered from.
            await node.Kv()
                .RangeAsync(
                    new RangeRequest { Key = ScenarioWorkload.Key(0) },
                    deadline: DateTime.UtcNow.AddSeconds(60)
                );
            hashes[node.Name] = (
                await node.Maintenance()
                    .HashKVAsync(new HashKVRequest { Revision = revision }, deadline: DateTime.UtcNow.AddSeconds(60))
            ).Hash;
        }

        Assert.That(
            hashes.Values.Distinct().Count(),
            Is.EqualTo(1),
            $"replicas differ at revision {revision}: {string.Join(", ", hashes.Select(h => $"{h.Key} {h.Value:x8}"))}"
        );
    }

    /// <summary>
    /// What each revision wrote. The workload never deletes, so a range at revision r of pairs modified at r is all of
    /// it.
    /// </summary>
    private static async Task<IReadOnlyList<RevisionRecord>> RevisionsAsync(ProcessCluster cluster, long last)
    {
        ConcurrentDictionary<long, RevisionRecord> found = [];
        await Parallel.ForEachAsync(
            Enumerable.Range(2, (int)last - 1),
            new ParallelOptions { MaxDegreeOfParallelism = 16 },
            async (revision, token) =>
            {
                RangeResponse at = await cluster
                    .Members[revision % cluster.Members.Count]
                    .Kv()
                    .RangeAsync(
                        new RangeRequest
                        {
                            Key = ByteString.CopyFromUtf8("\0"),
                            RangeEnd = ByteString.CopyFromUtf8("\0"),
                            Revision = revision,
                            MinModRevision = revision,
                            Serializable = true,
                        },
                        deadline: DateTime.UtcNow.AddSeconds(60),
                        cancellationToken: token
                    );
                found[revision] = new RevisionRecord(
                    revision,
                    [.. at.Kvs.Select(kv => new Effect(ScenarioWorkload.KeyNumber(kv.Key), ScenarioWorkload.Value(kv)))]
                );
            }
        );
        return [.. found.Values.OrderBy(r => r.Revision)];
    }
}
