using System.Globalization;
using System.Text;
using Loom.Store.Model;

namespace Loom.Store.Jobs;

/// <summary>
/// The keys of one queue, all under <c>loom/jobs/QUEUE/</c> (docs/embed/jobs.md). Workers watch only <c>live/</c>, so
/// payloads, progress, parked jobs and ended jobs cost them nothing.
/// </summary>
internal sealed class JobKeys
{
    public const string Root = Backlog.Root;

    /// <summary>Between the id of a job and the name of its step. Neither Base64 nor a usual path has it.</summary>
    public const string StepSeparator = "/:";

    private const int TimeDigits = 15;
    private const int LongestId = 512;
    private const int LongestName = 200;

    // Two texts that are not valid UTF-16 must not become one key.
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    public JobKeys(string queue)
    {
        CheckName(queue, nameof(queue));
        Queue = queue;
        Live = new Family($"{Root}{queue}/live/");
        Open = new Family(Root + queue + Backlog.Item);
        Claim = new Family(Root + queue + Backlog.Claim);
        Schedule = new Family($"{Root}{queue}/live/schedule/");
        Payload = new Family($"{Root}{queue}/payload/");
        Progress = new Family($"{Root}{queue}/progress/");
        Ended = new Family($"{Root}{queue}/ended/");
        Parked = new Family($"{Root}{queue}/parked/");
        Timer = new Family($"{Root}{queue}/live/timer/");
        Dead = new Family($"{Root}{queue}/state/dead/");
        Cancelled = new Family($"{Root}{queue}/state/cancelled/");
        DoneGraph = new Family($"{Root}{queue}/state/done/");
        Declared = new Family($"{Root}{queue}/declared/");
        Control = new Family($"{Root}{queue}/live/control/");
        (Paused, Limit) = (Control["paused"], Control["limit"]);
    }

    public string Queue { get; }

    public Family Live { get; }

    /// <summary>The record of a job that runs, or may run soon. A job has exactly one of this, parked and ended.</summary>
    public Family Open { get; }

    /// <summary>Exists under its worker's lease while a job runs. Its create revision is the fence.</summary>
    public Family Claim { get; }

    public Family Schedule { get; }

    public Family Payload { get; }

    public Family Progress { get; }

    public Family Ended { get; }

    /// <summary>The record of a job that cannot run yet: one that is due much later, a graph, or a step that waits.</summary>
    public Family Parked { get; }

    /// <summary><c>TIME/ID</c>: from then on, a worker shall look at that job (J6).</summary>
    public Family Timer { get; }

    /// <summary>Empty keys beside ended records, so that a count needs no scan.</summary>
    public Family Dead { get; }

    /// <inheritdoc cref="Dead"/>
    public Family Cancelled { get; }

    /// <summary>Keeps the key of a graph that is done. Its record has no lease that would tell it from a dead one.</summary>
    public Family DoneGraph { get; }

    /// <summary>The hashes of the definitions that hosts have declared for a schedule.</summary>
    public Family Declared { get; }

    public Family Control { get; }

    /// <summary>While this key exists, the store refuses every claim.</summary>
    public byte[] Paused { get; }

    /// <summary>The most claims at a time, in digits. Each claim writes it again (J8).</summary>
    public byte[] Limit { get; }

    /// <summary>The id of the graph that a step belongs to.</summary>
    public static string GraphOf(string step) => step.Split(StepSeparator, 2)[0];

    /// <summary>The id of a step that was added together with this one.</summary>
    public static string SiblingOf(string step, string name) =>
        step[..(step.LastIndexOf(StepSeparator, StringComparison.Ordinal) + StepSeparator.Length)] + name;

    /// <summary>An id that a caller chooses must not look like that of a step.</summary>
    public static void CheckNewId(string id, string parameter)
    {
        CheckId(id, parameter);
        if (id.Contains(StepSeparator, StringComparison.Ordinal))
        {
            throw new ArgumentException(
                $"The key of a job and the name of a step must not contain '{StepSeparator}', which marks a step. Nothing was written.",
                parameter
            );
        }
    }

    /// <summary>Timers count whole milliseconds, and never fire early.</summary>
    public byte[] TimerAt(DateTimeOffset time, string id)
    {
        long milliseconds = (time.UtcTicks + TimeSpan.TicksPerMillisecond - 1) / TimeSpan.TicksPerMillisecond;
        return Timer[string.Create(CultureInfo.InvariantCulture, $"{milliseconds:D15}/{id}")];
    }

    /// <summary>Null: no queue wrote this key as a timer.</summary>
    public (DateTimeOffset Time, string Id)? TimerOf(ReadOnlyMemory<byte> key) =>
        Timer.IdOf(key) is { Length: > TimeDigits + 1 } text
        && long.TryParse(text.AsSpan(0, TimeDigits), NumberStyles.None, CultureInfo.InvariantCulture, out long time)
        && time <= DateTimeOffset.MaxValue.UtcTicks / TimeSpan.TicksPerMillisecond
            ? (new DateTimeOffset(time * TimeSpan.TicksPerMillisecond, TimeSpan.Zero), text[(TimeDigits + 1)..])
            : null;

    public static void CheckId(string id, string parameter)
    {
        ArgumentNullException.ThrowIfNull(id, parameter);
        if (id.Length is 0 or > LongestId || id.Any(char.IsControl))
        {
            throw new ArgumentException(
                $"A job's id must have 1 to {LongestId} characters, and no control character. Nothing was written.",
                parameter
            );
        }
    }

    public static void CheckName(string name, string parameter)
    {
        ArgumentNullException.ThrowIfNull(name, parameter);
        if (!IsName(name))
        {
            throw new ArgumentException(
                $"The name of a {parameter} must have 1 to {LongestName} characters, no '/' and no control character.",
                parameter
            );
        }
    }

    public static bool IsName(string name) =>
        name.Length is > 0 and <= LongestName && !name.Any(c => c == '/' || char.IsControl(c));

    /// <summary>The keys with one prefix, each ending in an id.</summary>
    internal sealed class Family(string text)
    {
        private readonly byte[] prefix = Strict.GetBytes(text);

        public KeyRange All => KeyRange.Prefix(prefix);

        public byte[] this[string id]
        {
            get
            {
                byte[] key = new byte[prefix.Length + Strict.GetByteCount(id)];
                prefix.CopyTo(key, 0);
                Strict.GetBytes(id, key.AsSpan(prefix.Length));
                return key;
            }
        }

        public bool Has(ReadOnlyMemory<byte> key) => key.Span.StartsWith(prefix);

        /// <summary>Null: the key is not of this family, or no id leads to it.</summary>
        public string? IdOf(ReadOnlyMemory<byte> key) =>
            Has(key) && System.Text.Unicode.Utf8.IsValid(key.Span[prefix.Length..])
                ? Strict.GetString(key.Span[prefix.Length..])
                : null;

        /// <summary>The keys of the steps of a job, and of the steps that those have added.</summary>
        public KeyRange StepsOf(string id) => KeyRange.Prefix(this[id + StepSeparator]);

        public string Text(string id) => text + id;

        public DeleteOperation Delete(string id) => new(KeyRange.Single(this[id]));

        public PutOperation Put(string id, ReadOnlyMemory<byte> value = default) => new(this[id], value);

        public RangeOperation Get(string id) => new(new RangeQuery(KeyRange.Single(this[id])));
    }
}
