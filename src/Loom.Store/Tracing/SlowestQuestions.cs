using System.Text.Json;
using Loom.Raft;
using Loom.Raft.Platform;

namespace Loom.Store.Tracing;

/// <summary>Asks all members for their slowest writes, and answers that question for this member.</summary>
internal sealed class SlowestQuestions : IDisposable
{
    private const string Topic = "loom.writes.slowest";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <summary>A write that has just ended gets this long for the other members' parts.</summary>
    private static readonly TimeSpan PartsPatience = TimeSpan.FromSeconds(1);

    private readonly MemberQuestions questions;
    private readonly SlowList slow;
    private readonly IDisposable answering;

    public SlowestQuestions(MemberQuestions questions, SlowList slow)
    {
        this.questions = questions;
        this.slow = slow;
        answering = questions.Answer(Topic, AnswerAsync);
    }

    public async Task<SlowWrites> GatherAsync(
        int count,
        TimeSpan within,
        bool showsKeys,
        CancellationToken cancellationToken
    )
    {
        byte[] question = JsonSerializer.SerializeToUtf8Bytes(
            new SlowestQuestion(count, within, showsKeys),
            TraceJson.Default.SlowestQuestion
        );
        DateTimeOffset asked = DateTimeOffset.UtcNow;
        List<WriteReport> writes = [];
        List<string> problems = [];
        foreach (
            MemberAnswer answer in await questions
                .AskAllAsync(Topic, question, Patience, cancellationToken)
                .ConfigureAwait(false)
        )
        {
            (AgedReport[]? reports, string? problem) = TraceJson.Read(answer, TraceJson.Default.AgedReportArray);
            writes.AddRange((reports ?? []).Select(aged => aged.Report with { Began = asked - aged.Age }));
            if (problem is not null)
            {
                problems.Add(problem);
            }
        }

        return new SlowWrites([.. writes.OrderByDescending(write => write.Duration).Take(count)], problems);
    }

    public void Dispose() => answering.Dispose();

    private async ValueTask<byte[]> AnswerAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        long asked = MonotonicClock.Nanoseconds;
        SlowestQuestion question = JsonSerializer.Deserialize(bytes.Span, TraceJson.Default.SlowestQuestion)
            ?? throw new JsonException("The question is empty.");
        ObservedWrite[] writes = slow.Slowest(
            Math.Min(question.Count, SlowWrites.MaxCount),
            asked - (Math.Clamp(question.Within.Ticks, 0, SlowWrites.MaxAge.Ticks) * 100)
        );
        await Task.WhenAll(writes.Select(write => write.Settled))
            .WaitAsync(PartsPatience, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        AgedReport[] reports =
        [
            .. writes.Select(write => new AgedReport(
                TimeSpan.FromTicks((asked - write.Times.Began) / 100),
                WriteAnalysis.Report(write) with
                {
                    Key = question.ShowsKeys ? write.Known.Key : default,
                }
            )),
        ];
        return JsonSerializer.SerializeToUtf8Bytes(reports, TraceJson.Default.AgedReportArray);
    }
}
