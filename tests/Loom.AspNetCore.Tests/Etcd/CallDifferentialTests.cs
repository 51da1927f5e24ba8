using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;
using EtcdKeyValue = Loom.Etcd.Protos.KeyValue;
using SortTarget = Loom.Etcd.Protos.RangeRequest.Types.SortTarget;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>
/// Goal: equal answers. Method: the same random calls at a new etcd and a new node, every field of every response and
/// every error's code and text compared; HashKV, which covers every key, value and revision of a history, now and then
/// and at the end. 600 calls, or 6,000 where programs to compare with are required (CI) or LOOM_CALLS says how many.
/// The seed is printed; LOOM_SEED repeats one.
/// </summary>
[TestFixture]
internal sealed class CallDifferentialTests
{
    [TestCase(EtcdRelease.V34)]
    [TestCase(EtcdRelease.V35, Category = Tier.Full)]
    [Category(Tier.Slow)]
    public async Task Random_calls_get_etcd_s_answers(EtcdRelease release)
    {
        int seed = Number("LOOM_SEED", Random.Shared.Next());
        int calls = Number("LOOM_CALLS", TestRun.RequiresPrograms ? 6_000 : 600);
        TestContext.Out.WriteLine($"LOOM_SEED={seed}");
        using EtcdProcess etcd = await EtcdProcess.StartAsync(release);
        await using ServedNode node = await ServedNode.StartAsync();
        CallInvoker[] servers = [etcd.Channel.CreateCallInvoker(), node.Channel.CreateCallInvoker()];
        RandomCalls random = new(seed, release);
        long revision = 1,
            compacted = -1;
        HashSet<long> compactions = [];
        int refused = 0;
        for (int call = 0; call < calls; call++)
        {
            IMessage request = call == calls - 1 ? new HashKVRequest() : random.Next(revision, compacted);
            if (Deviates(request, release == EtcdRelease.V34 ? [compacted] : compactions))
            {
                continue;
            }

            Answer[] responses = await Task.WhenAll(servers.Select(server => RespondAsync(server, request)));
            Assert.That(
                responses[1].Text,
                Is.EqualTo(responses[0].Text),
                $"call {call} of seed {seed}: {request.Descriptor.Name} {request}"
            );
            revision = Math.Max(revision, responses[1].Revision);
            refused += responses[1].Revision == 0 ? 1 : 0;
            if (request is CompactionRequest compaction && responses[1].Revision > 0)
            {
                compactions.Add(compacted = compaction.Revision);
            }
        }

        Assert.That(revision, Is.GreaterThan(calls / 5), "the calls did something");
        Assert.That(refused, Is.InRange(calls / 100, calls / 2), "some were refused, and not too many");
    }

    /// <summary>
    /// By docs/reference/etcd-compatibility.md: 3.4 refuses HashKV at the compacted revision. At the revision of a recent
    /// compaction, 3.5 returns the hash that it took before that compaction. It also does so for revision 0.
    /// </summary>
    private static bool Deviates(IMessage request, HashSet<long> compactions) =>
        request is HashKVRequest hash && compactions.Contains(hash.Revision);

    private static int Number(string variable, int otherwise) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out int given)
            ? given
            : otherwise;

    private static async Task<Answer> RespondAsync(CallInvoker server, IMessage request)
    {
        try
        {
            // The header's ids differ; everything else is compared, the revision too.
            IMessage reply = await Transcript.CallAsync(server, request);
            ResponseHeader header = (ResponseHeader)reply.Descriptor.FindFieldByNumber(1).Accessor.GetValue(reply);
            header.ClusterId = header.MemberId = header.RaftTerm = 0;
            WithoutTies(request, reply);
            return new(reply.ToString()!, header.Revision);
        }
        catch (RpcException exception)
        {
            return new($"{exception.StatusCode}: {exception.Status.Detail}", 0);
        }
    }

    /// <summary>
    /// Go's sort is not stable: pairs that are equal in what was sorted by may come in any order, and a limit may cut
    /// between any of them.
    /// </summary>
    private static void WithoutTies(IMessage request, IMessage reply)
    {
        switch (request, reply)
        {
            case (RangeRequest range, RangeResponse response):
                WithoutTies(range, response);
                break;
            case (TxnRequest txn, TxnResponse response):
                foreach (
                    (RequestOp operation, ResponseOp result) in (response.Succeeded ? txn.Success : txn.Failure).Zip(
                        response.Responses
                    )
                )
                {
                    WithoutTies(
                        (IMessage)operation.RequestRange ?? operation.RequestTxn,
                        (IMessage)result.ResponseRange ?? result.ResponseTxn
                    );
                }

                break;
        }
    }

    private static void WithoutTies(RangeRequest range, RangeResponse response)
    {
        if (range.SortTarget == SortTarget.Key)
        {
            return;
        }

        EtcdKeyValue[] ordered =
            range.Limit > 0
                ? [.. response.Kvs.Select(pair => SortedBy(range.SortTarget, pair))]
                :
                [
                    .. Runs(range.SortTarget, response.Kvs)
                        .SelectMany(run => run.OrderBy(pair => pair.Key.ToStringUtf8(), StringComparer.Ordinal)),
                ];
        response.Kvs.Clear();
        response.Kvs.Add(ordered);
    }

    private static IEnumerable<List<EtcdKeyValue>> Runs(SortTarget target, IEnumerable<EtcdKeyValue> pairs)
    {
        List<EtcdKeyValue> run = [];
        foreach (EtcdKeyValue pair in pairs)
        {
            if (run.Count > 0 && !SortedBy(target, run[0]).Equals(SortedBy(target, pair)))
            {
                yield return run;
                run = [];
            }

            run.Add(pair);
        }

        yield return run;
    }

    private static EtcdKeyValue SortedBy(SortTarget target, EtcdKeyValue pair) =>
        target switch
        {
            SortTarget.Version => new() { Version = pair.Version },
            SortTarget.Create => new() { CreateRevision = pair.CreateRevision },
            SortTarget.Mod => new() { ModRevision = pair.ModRevision },
            _ => new() { Value = pair.Value },
        };

    /// <param name="Text">The response, or the error's code and text.</param>
    /// <param name="Revision">Of its header; 0: an error.</param>
    private sealed record Answer(string Text, long Revision);
}
