using System.Text.Json;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Transactions;

/// <summary>
/// X1 to X5 in three real processes, each with a voter and six callers. A standby in the test's process reads the
/// history. The seeded faults show that the workload meets each anomaly, and that the checker finds it.
/// </summary>
[Category(Tier.Slow)]
public sealed class SerializabilityTests
{
    private ProcessCluster cluster = null!;
    private MemberProcess[] processes = [];
    private LoomStore observer = null!;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        cluster = HolderProgram.NewCluster();
        processes = [.. cluster.Members.Where(member => !member.IsStandby)];
        Array.ForEach([0, 1, 2], Start);
        observer = await HolderProgram.OpenStandbyAsync(cluster);
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        await observer.DisposeAsync();
        cluster.Dispose();
    }

    [Test]
    public async Task Random_transactions_are_strictly_serializable_also_when_the_leader_is_killed()
    {
        const string Map = "clean";
        Array.ForEach(processes, process => process.Say($"run {Map} {Anomaly.None}"));
        await EachCommitsAsync(Map, 150);
        int leader = -1;
        await UntilAsync(() => (leader = Leader()) >= 0);
        processes[leader].Kill();
        Start(leader);
        processes[leader].Say($"run {Map} {Anomaly.None}");
        await EachCommitsAsync(Map, 150);
        await UntilAsync(() => Logged(Map).Count(record => record.FollowedOthers) >= 50);

        Assert.That((await StopAndCheckAsync(Map)).Found, Is.Empty);
    }

    [TestCase(nameof(Anomaly.LostUpdate))]
    [TestCase(nameof(Anomaly.WriteSkew))]
    [TestCase(nameof(Anomaly.Phantom))]
    public async Task The_checker_finds_a_seeded_fault(string anomaly)
    {
        Anomaly seeded = Enum.Parse<Anomaly>(anomaly);
        Array.ForEach(processes, process => process.Say($"run {anomaly} {seeded}"));

        // The log alone is a whole history up to some revision. What it shows stays true when more is added.
        await UntilAsync(() => new SerialChecker(Logged(anomaly)).Found.Any(found => found.Kind == seeded));

        SerialChecker checker = await StopAndCheckAsync(anomaly);
        Assert.That(checker.Found.Select(found => found.Kind), Does.Contain(seeded));
        TestContext.Out.WriteLine(checker.Found.First(found => found.Kind == seeded));
    }

    private static IEnumerable<string> LinesOf(WatchedProcess process, string map) =>
        process.Lines.Where(line => line.StartsWith(map + " {", StringComparison.Ordinal) && line.EndsWith('}'));

    private void Start(int number) => HolderProgram.Start(cluster, processes[number], TransactionProgram.Role);

    private int Leader()
    {
        LoomStatus status = observer.Status;
        return status.Configuration.Find(status.Raft.Leader) is { } leader ? leader.Name[^1] - '0' : -1;
    }

    private Task EachCommitsAsync(string map, int more)
    {
        int[] before = [.. processes.Select(process => LinesOf(process, map).Count())];
        return UntilAsync(() =>
            processes.Index().All(one => LinesOf(one.Item, map).Count() >= before[one.Index] + more)
        );
    }

    private List<TransactionRecord> Logged(string map)
    {
        try
        {
            IReadOnlyList<KeyValue> log = observer.Range(new RangeQuery(KeyRange.Prefix($"{map}/log/"))).KeyValues;
            Assert.That(log.Select(pair => pair.Version), Is.All.EqualTo(1), "no transaction is applied twice");
            return
            [
                .. log.Select(pair =>
                    LoomSerializer.Json<TransactionRecord>().Deserialize(pair.Value) with
                    {
                        Revision = pair.ModRevision.Number,
                    }
                ),
            ];
        }
        catch (LoomException exception) when (exception.Code == LoomErrorCode.NotInitialized)
        {
            return [];
        }
    }

    private async Task<SerialChecker> StopAndCheckAsync(string map)
    {
        Array.ForEach(processes, process => process.Say($"stop {map}"));
        await UntilAsync(() => processes.All(process => process.Lines.Contains($"stopped {map}")));
        Revision end = await observer.ReadBarrierAsync();
        Dictionary<string, TransactionRecord> history = Logged(map).ToDictionary(record => record.Id);
        foreach (string line in processes.SelectMany(process => LinesOf(process, map)))
        {
            TransactionRecord told = JsonSerializer.Deserialize<TransactionRecord>(line[map.Length..])!;
            Assert.That(
                history.GetValueOrDefault(told.Id)?.Revision,
                Is.EqualTo(told.Writes ? told.Revision : null),
                line
            );
            history[told.Id] = told;
        }

        SerialChecker checker = new(history.Values);
        LoomMap<int, Row> rows = new(observer, map);
        LoomIndex<int, int, Row> byGroup = rows.AddIndex("group", row => row.Group);
        LoomPage<int, Row> stored = await rows.All().AtRevision(end).ToPageAsync(100);
        Assert.That(stored.Items.ToDictionary(record => record.Key, record => record.Value), Is.EqualTo(checker.Rows));
        Assert.That(await byGroup.All().AtRevision(end).CountAsync(), Is.EqualTo(checker.Rows.Count));
        TestContext.Out.WriteLine(
            $"{history.Count} transactions, {history.Values.Count(one => !one.Writes)} only read"
        );
        return checker;
    }

    private async Task UntilAsync(Func<bool> holds)
    {
        bool held = false;
        await Wait.UntilAsync(() => (held = holds()) || !processes.All(process => process.IsRunning), Tails);
        Assert.That(held, Tails);

        string Tails() => string.Join("\n---\n", processes.Select(process => process.Tail(10)));
    }
}
