using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Jobs;
using static Loom.TestSupport.JobTesting;

namespace Loom.Scenarios.Versions;

/// <summary>The stored forms of jobs. Each field is written alone, so that a new one changes no line of another.</summary>
internal static class GoldenJobBytes
{
    private static readonly DateTimeOffset Date = new(2030, 1, 2, 3, 4, 5, TimeSpan.Zero);
    private static readonly JobKeys Keys = new("queue");

    /// <summary>Returns a line for each field, with its name, its bytes and the value that is read from them.</summary>
    public static string[] Lines() =>
        [
            .. Fields(() => new JobRecord(), job => job.ToBytes(), bytes => JobRecord.Read(bytes)),
            .. Fields(() => new StepRecord(), step => step.ToBytes(), bytes => StepRecord.Read("Step/a", bytes, 1)),
            .. Fields(
                () => new SignalRecord { SentAt = Date, Address = new("", null) },
                signal => signal.ToBytes(),
                bytes => SignalRecord.Read(Pair(bytes))
            ),
            .. Fields(Schedule, Timetable.ToBytes, ReadSchedule),
            .. Fields(
                () => Schedule().Options,
                options => Timetable.ToBytes(Schedule() with { Options = options }),
                bytes => ReadSchedule(bytes).Options
            ),
            .. Json(() => new JobWorkerInfo { Name = "name" }, JobJson.Default.JobWorkerInfo),
            .. Json(() => new JobFailure { Worker = "worker", Error = "error" }, JobJson.Default.JobFailure),
            .. Json(() => new ExportedJob("queue", "id", [], [], []), JobJson.Default.ExportedJob),
            .. Json(() => new ExportedEntry("key", []), JobJson.Default.ExportedEntry),
            .. Controls(),
            .. KeyLayout(),
            $"Timetable.HashOf {Timetable.HashOf(Schedule())}",
            $"HostSchedule.MarkOf {HostSchedule.MarkOf(Schedule())}",
            $"JobRecord.Never {JobRecord.Never:O}",
            $"JobRecord.Handler '{JobRecord.Handler}'",
            $"JobRecord.LastAttemptLost {JobRecord.LastAttemptLost}",
            .. GoldenPeerMessages.Numbers<JobState>(),
            .. GoldenPeerMessages.Numbers<JobStepKind>(),
            .. GoldenPeerMessages.Numbers<JobUndoState>(),
            .. GoldenPeerMessages.Numbers<JobTermination>(),
            .. GoldenPeerMessages.Numbers<JobVerdict>(),
            .. GoldenPeerMessages.Numbers<JobCatchUp>(),
        ];

    private static JobSchedule Schedule() =>
        new()
        {
            Name = "Name",
            Cron = "0 0 * * *",
            Options = new() { Kind = "kind" },
        };

    private static JobSchedule ReadSchedule(byte[] bytes) => Timetable.Read("Name", bytes)!;

    private static KeyValue Pair(byte[] value) => new(default, value, new(1), new(1), 1, default);

    private static IEnumerable<string> Json<T>(Func<T> create, JsonTypeInfo<T> type) =>
        Fields(
            create,
            one => JsonSerializer.SerializeToUtf8Bytes(one, type),
            bytes => JsonSerializer.Deserialize(bytes, type)!
        );

    private static IEnumerable<string> Fields<T>(Func<T> create, Func<T, byte[]> write, Func<byte[], T> read)
    {
        byte[] plain = write(create());
        foreach (
            PropertyInfo property in typeof(T)
                .GetProperties(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                .Where(property => property.CanWrite)
        )
        {
            T record = create();
            property.SetValue(record, ValueFor(property));
            byte[] bytes = write(record);

            // Some properties are a part of the key, or are only kept in memory.
            if (!bytes.SequenceEqual(plain))
            {
                string stored = bytes is [(byte)'{', ..] ? Encoding.UTF8.GetString(bytes) : Convert.ToHexString(bytes);
                yield return $"{typeof(T).Name}.{property.Name} {stored} {GoldenFacts.Text(property.GetValue(read(bytes)))}";
            }
        }
    }

    /// <summary>Returns a value that depends only on the property's name and type.</summary>
    private static object ValueFor(PropertyInfo property)
    {
        ushort number = (ushort)property.Name.Aggregate(0, (sum, letter) => (31 * sum) + letter);
        Type type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
        object[] values =
        [
            true,
            (int)number,
            ((long)number << 32) + 1,
            property.Name,
            B(property.Name),
            new ReadOnlyMemory<byte>(B(property.Name)),
            (string[])[property.Name],
            Date.AddTicks(number * 1001L),
            TimeSpan.FromTicks(number * 1001L),
            new StepOrder(number, 7),
            new SignalAddress("kind", "key"),
            new JobScheduleOptions { Kind = property.Name },
            (ExportedEntry[])[new("key", [1])],
        ];
        return type.IsEnum
            ? Enum.ToObject(type, 1)
            : Array.Find(values, type.IsInstanceOfType)
                ?? throw new NotSupportedException($"Add a value of the type {type.Name}, for {property.Name}.");
    }

    private static IEnumerable<string> Controls()
    {
        KeyValue pair = Pair(QueueControl.ToBytes(3, 40_000_000));
        QueueControl none = new();
        QueueControl rate = none.With("rate", pair);
        return
        [
            $"QueueControl.Numbers {S(pair.Value)}",
            $"QueueControl.Paused {QueueControl.Paused} {none.With("paused", pair).IsPaused}",
            $"QueueControl.Limit {QueueControl.Limit} {none.With("limit", pair).MostAtOnce}",
            $"QueueControl.Rate {QueueControl.Rate} {GoldenFacts.Text(rate.MostInPeriod)}",
            $"QueueControl.Turn {QueueControl.Turn} {S(rate.TurnAfter(2, Date))} {none.With("turn", pair).Reached}",
        ];
    }

    private static IEnumerable<string> KeyLayout()
    {
        JobRecord job = new()
        {
            Nonce = 0xABC,
            CreatedAt = Date,
            Slot = 26,
            ConcurrencyKey = "key",
        };
        JobRecord child = job with { Nonce = 0xDEF, ParentData = Keys.DataOf(job).Text("") };
        return
        [
            .. typeof(JobKeys)
                .GetProperties()
                .Where(property => property.PropertyType == typeof(JobKeys.Folder))
                .Select(property => $"Key.{property.Name} {((JobKeys.Folder)property.GetValue(Keys)!).Text("id")}"),
            $"Key.Payload {Keys.DataOf(job).Text(JobWrites.Payload)}",
            $"Key.Progress {Keys.DataOf(job).Text(JobWrites.Progress)}",
            $"Key.ChildId parent{JobKeys.ChildSeparator}child",
            $"Key.ChildData {Keys.DataOf(child).Text("")}",
            $"Key.ChildOutcome {JobKeys.StepsOfParent(child).Text(StepEntries.Outcome)}",
            $"Key.Step {Keys.StepsOf(job).Text(StepRecord.KeyOf(JobStepKind.Step, "name"))}",
            $"Key.Cancel {Keys.StepsOf(job).Text(StepRecord.CancelKey)}",
            $"Key.Wait {new SignalAddress("kind", "key").Name}",
            $"Key.StartingSignal {Keys.SignalsOf(job).Text(SignalRecord.StartingPrefix)}",
            $"Key.TakenSignal {Keys.TakenSignalsOf(job).Part(26).Text("name")}",
            $"Key.SignalId {Keys.SignalIdsOf(job).Part(26).Text("id")}",
            $"Key.Mailbox {S(Keys.MailboxKeyOf(job))}",
            $"Key.Stop {Keys.StopKeyOf(job)}",
            $"Key.WorkerId {S(Keys.WorkerKey(26))}",
            $"Key.TakenSlot {S(Keys.SlotOf(job))}",
            $"Key.TimerAt {S(Keys.TimerAt(Date.AddTicks(1), "id"))}",
            $"Key.TimerInOrder {S(Keys.TimerAt(Date.AddTicks(1), "id", 26))}",
        ];
    }
}
