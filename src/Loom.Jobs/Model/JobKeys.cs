using System.Globalization;
using System.Text;
using Loom.Store.Model;
using Loom.Store.Records;

namespace Loom.Jobs;

/// <summary>
/// The keys of one queue, all under <c>loom/jobs/QUEUE/</c> (docs/embed/jobs.md). A job is one key, in the folder of its
/// state. So a count needs no scan. Workers watch only <c>live/</c>.
/// </summary>
internal sealed class JobKeys
{
    public const string Root = Backlog.Prefix + "jobs/";

    /// <summary>Between the id of a job and the name of its child. Neither Base64 nor a usual path has it.</summary>
    public const string ChildSeparator = "/:";

    private const string Children = "children/";
    private const int TimeDigits = 15;
    private const int LongestId = 512;
    private const int LongestName = 200;

    private readonly string root;

    public JobKeys(string queue)
    {
        CheckName(queue, nameof(queue));
        (Queue, root) = (queue, Root + queue);
        Live = new(root + "/live/");
        Ready = new(root + "/live/job/");
        Running = new(root + "/live/claim/") { State = JobState.Running };
        Parked = new(root + "/parked/");
        Done = new(root + "/done/") { State = JobState.Done };
        Dead = new(root + "/dead/") { State = JobState.Dead };
        Cancelled = new(root + "/cancelled/") { State = JobState.Cancelled };
    }

    public string Queue { get; }

    public Family Live { get; }

    /// <summary>Jobs that wait for a worker, or soon will.</summary>
    public Family Ready { get; }

    /// <summary>The create revision of a job's key here is the fence of its claim.</summary>
    public Family Running { get; }

    /// <summary>Jobs that wait for a time, a signal or a child. They cost the workers nothing.</summary>
    public Family Parked { get; }

    public Family Done { get; }

    public Family Dead { get; }

    public Family Cancelled { get; }

    /// <summary>Children that are dead or cancelled. Their parent stands for them in lists and counts.</summary>
    public Family FailedChild => field ??= new(root + "/failed-child/") { State = null };

    /// <summary><c>TIME/ID</c>: from then on, a worker shall look at that job (J6).</summary>
    public Family Timer => field ??= new(root + "/live/timer/");

    /// <summary><c>ID</c>, a tab and the name of a child: a worker shall look at that job now (J6).</summary>
    public Family Wake => field ??= new(root + "/live/wake/");

    /// <summary>Each worker has one key, under its lease.</summary>
    public Family Worker => field ??= new(root + "/live/worker/");

    /// <summary>The order keys whose first job is parked (J7).</summary>
    public Family Order => field ??= new(root + "/live/order/");

    /// <summary><c>NUMBER/KEY</c>: a job with this concurrency key runs (J8).</summary>
    public Family Slot => field ??= new(root + "/slot/");

    public Family Control => field ??= new(root + "/live/control/");

    public Family Schedule => field ??= new(root + "/live/schedule/");

    /// <summary>The hashes of the definitions that hosts have declared for a schedule.</summary>
    public Family Declared => field ??= new(root + "/declared/");

    /// <summary>Null: the job is no child.</summary>
    public static string? ParentOf(string id) =>
        id.LastIndexOf(ChildSeparator, StringComparison.Ordinal) is >= 0 and var end ? id[..end] : null;

    /// <summary>Null: this is not the id of a worker as text.</summary>
    public static long? WorkerOf(string? text) =>
        long.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long id) ? id : null;

    /// <summary>An id that a caller chooses must not look like that of a child.</summary>
    public static void CheckNewId(string id, string parameter)
    {
        CheckId(id, parameter);
        if (id.Contains(ChildSeparator, StringComparison.Ordinal))
        {
            throw new ArgumentException(
                $"An id or the name of a step must not contain '{ChildSeparator}', which marks a child. Nothing was written.",
                parameter
            );
        }
    }

    public static void CheckId(string id, string parameter)
    {
        ArgumentNullException.ThrowIfNull(id, parameter);
        if (id.Length is 0 or > LongestId || id.Any(char.IsControl))
        {
            throw new ArgumentException(
                $"An id, a key or the name of a step must have 1 to {LongestId} characters, and no control character. Nothing was written.",
                parameter
            );
        }

        _ = KeyText.Strict.GetByteCount(id);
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

    /// <summary>One of these has the job.</summary>
    public Family[] FoldersOf(string id) =>
        ParentOf(id) is null
            ? [Ready, Running, Parked, Done, Dead, Cancelled]
            : [Ready, Running, Parked, Done, FailedChild];

    public Family[] FoldersOf(JobState? state) =>
        Array.FindAll([Ready, Running, Parked, Done, Dead, Cancelled], one => state is null || one.State == state);

    /// <summary>
    /// Where a job keeps a large payload, its progress and its steps. A later job with the same id has another place.
    /// That of a child lies within that of its parent, so it stays for an undo, and goes with the parent.
    /// </summary>
    public Family DataOf(JobRecord job) =>
        new(
            job.ParentData is { } parent
                ? $"{parent}{Children}{job.Nonce:x}/"
                : $"{root}/data/{job.CreatedAt.UtcTicks:x}-{job.Nonce:x}/"
        );

    /// <summary>The data of all descendants of a job.</summary>
    public Family ChildrenOf(JobRecord job) => new(DataOf(job).Text(Children));

    /// <summary>The signals that no wait has taken yet.</summary>
    public Family SignalsOf(JobRecord job) => new(DataOf(job).Text("signals/"));

    /// <summary>The ids of a group of signals that a job was sent one after the other.</summary>
    public Family SignalIdsOf(JobRecord job, long group) => new(DataOf(job).Text($"signal-ids/{group:x}/"));

    /// <summary>It exists while the job is stopped, so that none of its descendants begins (J13).</summary>
    public string StopKeyOf(JobRecord job) => DataOf(job).Text("stopped");

    public static byte[] SignalKey(Family signals, long number) => signals[$"{number:x16}"];

    /// <summary>They hold while no job with this id waits or runs.</summary>
    public Compare[] IsNotOpen(string id) =>
        [Conditions.Missing(Ready[id]), Conditions.Missing(Running[id]), Conditions.Missing(Parked[id])];

    public Family StepsOf(JobRecord job) => new(DataOf(job).Text("steps/"));

    public byte[] WorkerKey(long worker) => Worker[$"{worker:x}"];

    public byte[] SlotOf(JobRecord job) => Slot[$"{job.Slot:x}/{job.ConcurrencyKey}"];

    public KeyRange WakesOf(string id) => KeyRange.Prefix(Wake[id + '\t']);

    /// <summary>Timers count whole milliseconds, and never fire early.</summary>
    /// <param name="time">When.</param>
    /// <param name="id">The job's id.</param>
    /// <param name="sequence">Of a job that enters its order then. Such timers sort by their exact time, and by this.</param>
    public byte[] TimerAt(DateTimeOffset time, string id, long? sequence = null)
    {
        long milliseconds = (time.UtcTicks + TimeSpan.TicksPerMillisecond - 1) / TimeSpan.TicksPerMillisecond;
        string place = sequence is null ? "" : $":{time.UtcTicks:x16}{sequence:x16}";
        return Timer[string.Create(CultureInfo.InvariantCulture, $"{milliseconds:D15}{place}/{id}")];
    }

    /// <summary>Null: no queue wrote this key as a timer.</summary>
    public (DateTimeOffset Time, string Id, bool EntersOrder)? TimerOf(ReadOnlyMemory<byte> key) =>
        Timer.IdOf(key)?.Split('/', 2) is [{ Length: >= TimeDigits } text, { Length: > 0 } id]
        && long.TryParse(text.AsSpan(0, TimeDigits), NumberStyles.None, CultureInfo.InvariantCulture, out long time)
        && time <= DateTimeOffset.MaxValue.UtcTicks / TimeSpan.TicksPerMillisecond
            ? (new DateTimeOffset(time * TimeSpan.TicksPerMillisecond, TimeSpan.Zero), id, text.Length > TimeDigits)
            : null;

    /// <summary>The keys with one prefix, each ending in an id.</summary>
    internal sealed class Family(string text)
    {
        private readonly byte[] prefix = KeyText.Bytes(text);

        /// <summary>Of the jobs in this folder. Null: their records say it.</summary>
        public JobState? State { get; init; } = JobState.Waiting;

        public KeyRange All => KeyRange.Prefix(prefix);

        public byte[] this[string id]
        {
            get
            {
                byte[] key = new byte[prefix.Length + KeyText.Strict.GetByteCount(id)];
                prefix.CopyTo(key, 0);
                KeyText.Strict.GetBytes(id, key.AsSpan(prefix.Length));
                return key;
            }
        }

        public bool Has(ReadOnlyMemory<byte> key) => key.Span.StartsWith(prefix);

        /// <summary>Null: the key is not of this family, or no id leads to it.</summary>
        public string? IdOf(ReadOnlyMemory<byte> key) =>
            Has(key) && System.Text.Unicode.Utf8.IsValid(key.Span[prefix.Length..])
                ? Encoding.UTF8.GetString(key.Span[prefix.Length..])
                : null;

        public string Text(string id) => text + id;

        public DeleteOperation Delete(string id) => new(KeyRange.Single(this[id]));

        public PutOperation Put(string id, ReadOnlyMemory<byte> value = default) => new(this[id], value);

        public RangeOperation Get(string id) => new(new RangeQuery(KeyRange.Single(this[id])));
    }
}
