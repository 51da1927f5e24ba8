using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Tracing;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Tracing;

/// <summary>Which writes are reported, and to whom, on a real store of one member.</summary>
internal sealed class WriteReportTests
{
    private const long Second = 1_000_000_000;

    private string directory = "";
    private LoomStore store = null!;

    [OneTimeSetUp]
    public async Task OpenAsync()
    {
        directory = Directory.CreateTempSubdirectory("loom-reports-").FullName;
        store = await OpenAsync("shared");
    }

    [OneTimeTearDown]
    public async Task CloseAsync()
    {
        await store.DisposeAsync();
        Directory.Delete(directory, recursive: true);
    }

    [Test]
    public async Task A_report_names_the_write_its_first_key_and_its_members()
    {
        WriteReport[] reports =
        [
            (await Reported.WriteAsync(store, () => store.PutAsync(Bytes("a"), Bytes("1"))))!,
            (
                await Reported.WriteAsync(store, () =>
                    store.TransactAsync(t =>
                        t.AddRead(KeyRange.Single(Bytes("read"))).Put(Bytes(new('b', 300)), default)
                    )
                )
            )!,
        ];

        Assert.That(
            reports.Select(report => (report.Operation, Encoding.UTF8.GetString(report.Key.Span))),
            Is.EqualTo([("put", "a"), ("transaction", new string('b', 256))])
        );
        Assert.That(reports.Select(report => (report.Member, report.Leader)), Is.All.EqualTo(("only", "only")));
        Assert.That(reports.Select(report => report.Members.Single().IsDurable), Is.All.True);
        Assert.That(reports[0].Members[0].DurableAfter, Is.GreaterThan(TimeSpan.Zero).And.AtMost(reports[0].Duration));
    }

    [Test]
    public async Task The_spans_of_a_write_are_below_the_current_activity_and_hold_no_key()
    {
        ConcurrentQueue<Activity> ended = [];
        using Activity caller = new Activity("caller") { ActivityTraceFlags = ActivityTraceFlags.Recorded }.Start();
        using ActivityListener listener = new()
        {
            ShouldListenTo = source => source.Name == "Loom.Store",
            Sample = (ref options) =>
                options.Parent.TraceId == caller.TraceId
                    ? ActivitySamplingResult.AllDataAndRecorded
                    : ActivitySamplingResult.None,
            ActivityStopped = ended.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        WriteReport? report = await Reported.WriteAsync(store, () => store.PutAsync(Bytes("secret"), Bytes("secret")));
        Assert.That(report!.TraceId, Is.EqualTo(caller.TraceId.ToHexString()));
        Activity Span(string name) => ended.Single(span => span.OperationName == name);
        Assert.That(Span("loom.write").ParentSpanId, Is.EqualTo(caller.SpanId));
        Assert.That(Span("loom.commit").ParentSpanId, Is.EqualTo(Span("loom.write").SpanId));
        Assert.That(Span("loom.datacenter here").ParentSpanId, Is.EqualTo(Span("loom.write").SpanId));
        Assert.That(Span("loom.member only").ParentSpanId, Is.EqualTo(Span("loom.datacenter here").SpanId));
        Assert.That(string.Concat(ended.SelectMany(span => span.TagObjects)), Does.Not.Contain("secret"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Only_root_sees_the_keys_of_slow_writes_and_a_stranger_sees_nothing()
    {
        await using LoomStore guarded = await OpenAsync("guarded");
        await guarded.Auth.AddUserAsync("root", null);
        await guarded.Auth.GrantRoleAsync("root", "root");
        await guarded.Auth.AddUserAsync("ann", null);
        await guarded.Auth.EnableAsync();
        Task<SlowWrites> AskAsync(LoomIdentity who) =>
            guarded.As(who).Diagnostics.GetSlowestWritesAsync(SlowWrites.MaxCount);

        // Until one of the puts is among the slowest, and this member has answered in time.
        await Wait.UntilAsync(
            async () =>
            {
                await guarded.PutAsync(Bytes("secret"), new byte[1_000_000]);
                return await AskAsync(LoomIdentity.FromUser("root"));
            },
            slow => slow.Writes.Any(write => write.Key.Span.SequenceEqual("secret"u8))
        );

        SlowWrites ofAnn = await Wait.UntilAsync(
            () => AskAsync(LoomIdentity.FromUser("ann")),
            slow => slow.Writes.Any(write => write.Operation == "put")
        );
        Assert.That(ofAnn.Writes.Select(write => write.Key.Length), Is.All.Zero);
        await Assert.ThatAsync(
            () => AskAsync(LoomIdentity.Anonymous),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.AuthenticationRequired)
        );
    }

    [Test]
    public async Task A_write_that_is_neither_slow_nor_traced_allocates_nothing()
    {
        await using LoomStore quiet = await OpenAsync("quiet");
        WriteObserver observer = quiet.Replica.Observer!;
        PutCommand put = new(new PutOperation(Bytes("a"), default));
        ProposalResult Took(long time) => new() { Times = new ProposalTimes(0, 0, 0, time) };
        for (int i = 0; i < SlowList.PerMinute; i++)
        {
            observer.Written(put, 1, Took(Second), null);
        }

        Assert.That(Allocation.Of(() => observer.Written(put, 1, Took(Second / 2), null)), Is.Zero);
    }

    [Test]
    public void Each_minute_keeps_its_five_slowest_writes_for_an_hour()
    {
        SlowList list = new();
        for (long minute = 0; minute < 200; minute++)
        {
            foreach (long took in (long[])[3, 9, 1, 7, 2, 8, 6, 5, 4])
            {
                ProposalTimes times = new(1, (minute * 60 * Second) - took, 0, minute * 60 * Second);
                list.TryTake(
                    new ObservedWrite
                    {
                        Known = new(),
                        Origin = default,
                        Times = times,
                    }
                );
            }
        }

        Assert.That(
            list.Slowest(100, since: 199 * 60 * Second).Select(write => write.Times.Ended - write.Times.Began),
            Is.EqualTo((long[])[9, 8, 7, 6, 5])
        );
        Assert.That(list.Slowest(int.MaxValue, since: 0), Has.Length.EqualTo(61 * SlowList.PerMinute));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private async Task<LoomStore> OpenAsync(string folder) =>
        await LoomStore.OpenAsync(
            new LoomOptions
            {
                Name = "only",
                Datacenter = "here",
                DataDirectory = Path.Combine(directory, folder),
                RequestTimeout = TimeSpan.FromSeconds(60),
            }
        );
}
