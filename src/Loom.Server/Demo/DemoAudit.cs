using System.IO.Hashing;
using Loom.Client.Protos.Admin;
using Loom.Store.Inspection;

namespace Loom.Server.Demo;

/// <summary>What the audit found.</summary>
/// <param name="Lost">The number of acknowledged transactions of which at least one replica lacks a write.</param>
/// <param name="ReplicasEqual">Whether all six state hashes are equal at one revision.</param>
/// <param name="Revision">The revision that was compared.</param>
/// <param name="Hash">The common hash, or 0 if the replicas differ.</param>
/// <param name="Findings">What is wrong, in at most ten lines.</param>
internal sealed record AuditResult(
    long Lost,
    bool ReplicasEqual,
    long Revision,
    uint Hash,
    IReadOnlyList<string> Findings
)
{
    public bool Passed => Lost == 0 && ReplicasEqual;
}

/// <summary>
/// Checks that no acknowledged write was lost. It reads each one back from every replica, at the revision that its
/// response named, and compares the state hashes of all replicas at one revision.
/// </summary>
/// <remarks>
/// The reads are local to each replica, after it has caught up, so that a quorum cannot respond in its place.
/// </remarks>
internal sealed class DemoAudit(DemoCluster cluster, DemoLedger ledger)
{
    private const int ReadsPerCall = 100; // Below etcd's limit of 128 operations a transaction.
    private const int FindingsShown = 10;

    public async Task<AuditResult> RunAsync(CancellationToken token)
    {
        IReadOnlyList<AcknowledgedWrite> writes = ledger.Writes();
        List<string> findings = [];
        long revision = await CatchUpAsync(writes.Count == 0 ? 1 : writes.Max(w => w.Revision), findings, token);
        SortedSet<long> lost = [];
        foreach (DemoNode node in cluster.Nodes)
        {
            lost.UnionWith(await ReadBackAsync(node, writes, findings, token));
        }

        uint[] hashes = await Task.WhenAll(cluster.Nodes.Select(n => HashAsync(n, revision, findings, token)));
        bool equal = hashes.Distinct().Count() == 1 && hashes[0] != 0;
        if (!equal)
        {
            findings.Add(
                "state hashes differ: " + string.Join(", ", cluster.Nodes.Zip(hashes, (n, h) => $"{n.Name} {h:x8}"))
            );
        }

        return new AuditResult(
            lost.Count,
            equal,
            revision,
            equal ? hashes[0] : 0,
            [.. findings.Distinct(StringComparer.Ordinal).Take(FindingsShown)]
        );
    }

    /// <summary>
    /// Waits up to 30 s until every replica has reached <paramref name="target"/> and the newest revision that any of
    /// them has, and returns that revision. A timeout is added to <paramref name="findings"/>.
    /// </summary>
    private async Task<long> CatchUpAsync(long target, List<string> findings, CancellationToken token)
    {
        DateTime until = DateTime.UtcNow.AddSeconds(30);
        while (true)
        {
            MemberReport?[] all = await Task.WhenAll(cluster.Nodes.Select(n => DemoCluster.StatusAsync(n, token)));
            target = Math.Max(target, all.Max(s => s?.Revision ?? 0));
            if (all.All(s => s is not null && s.Revision >= target))
            {
                return target;
            }

            if (DateTime.UtcNow > until)
            {
                findings.Add(
                    "did not catch up in 30 s: "
                        + string.Join(
                            ", ",
                            cluster.Nodes.Zip(all, (n, s) =>
                                $"{n.Name} at {s?.Revision.ToString(System.Globalization.CultureInfo.InvariantCulture) ?? "no response"}"
                            )
                        )
                        + $", wanted {target}"
                );
                return target;
            }

            await Task.Delay(100, token);
        }
    }

    private static async Task<HashSet<long>> ReadBackAsync(
        DemoNode node,
        IReadOnlyList<AcknowledgedWrite> writes,
        List<string> findings,
        CancellationToken token
    )
    {
        HashSet<long> lost = [];
        foreach (AcknowledgedWrite[] chunk in writes.Chunk(ReadsPerCall))
        {
            Transaction reads = new([], [.. chunk.Select(ReadOf)], []);
            if (await ReadAsync(node, reads, findings, token) is not { } response)
            {
                // The node's failure is reported once, and every acknowledged write counts as missing there.
                lost.UnionWith(writes.Select(write => write.Revision));
                return lost;
            }

            for (int i = 0; i < chunk.Length; i++)
            {
                if (!IsThere(chunk[i], response.Results[i]))
                {
                    lost.Add(chunk[i].Revision);
                    findings.Add($"{node.Name} lacks {chunk[i].Key} of revision {chunk[i].Revision}");
                }
            }
        }

        return lost;
    }

    private static RangeOperation ReadOf(AcknowledgedWrite write) =>
        new(new RangeQuery(KeyRange.Single(write.Key)) { Revision = new Revision(write.Revision) });

    private static bool IsThere(AcknowledgedWrite write, OperationResult found) =>
        found is RangeResult { KeyValues: [var pair] }
        && pair.ModRevision.Number == write.Revision
        && XxHash3.HashToUInt64(pair.Value.Span) == write.ValueHash;

    private static async Task<TransactionResult?> ReadAsync(
        DemoNode node,
        Transaction reads,
        List<string> findings,
        CancellationToken token
    )
    {
        try
        {
            return await node.Client.TransactAsync(reads, ReadConsistency.Local, token);
        }
        catch (LoomException e)
        {
            findings.Add($"{node.Name} did not respond to the audit: {e.Message}");
            return null;
        }
    }

    private static async Task<uint> HashAsync(
        DemoNode node,
        long revision,
        List<string> findings,
        CancellationToken token
    )
    {
        try
        {
            StateHashRequest request = new() { Revision = revision };
            return (
                await node.CallAsync(
                    (invoker, options) => new Upkeep.UpkeepClient(invoker).HashAsync(request, options),
                    token
                )
            ).Hash;
        }
        catch (LoomException e)
        {
            lock (findings)
            {
                findings.Add($"{node.Name} did not hash its state: {e.Message}");
            }

            return 0;
        }
    }
}
