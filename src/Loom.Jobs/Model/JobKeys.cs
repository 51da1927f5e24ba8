using System.Globalization;
using System.Text;
using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom.Jobs;

/// <summary>Builds and parses the keys of one queue, which all start with <c>loom/jobs/QUEUE/</c>.</summary>
/// <remarks>
/// A job is one key, in the folder (key prefix) of its state, and a change of state moves that key. So the jobs of a
/// state can be counted without reading them. Workers watch only the folder <c>live/</c>, so jobs that have ended or
/// wait for a long time cost them no memory.
/// </remarks>
internal sealed class JobKeys
{
    public const string Root = Backlog.Prefix + "jobs/";

    /// <summary>
    /// The text between the id of a job and the name of its child, as in <c>c7/:vm</c>. Neither Base64 nor a usual path
    /// contains it, so it does not get in the way of the ids that callers choose.
    /// </summary>
    public const string ChildSeparator = "/:";

    private const string Children = "children/";
    private const int TimeDigits = 15;
    private const int MaxIdLength = 512;
    public const int MaxNameLength = 200;

    private readonly string root;

    public JobKeys(string queue)
    {
        CheckName(queue, nameof(queue));
        Queue = queue;
        root = Root + queue;
        Live = new(root + "/live/");
        Ready = new(root + "/live/job/");
        Running = new(root + "/live/claim/") { State = JobState.Running };
        Parked = new(root + "/live/parked/") { State = JobState.Parked };
        Later = new(root + "/later/");
        Done = new(root + "/done/") { State = JobState.Done };
        Remembered = new(root + "/remembered/") { State = JobState.Done };
        Dead = new(root + "/dead/") { State = JobState.Dead };
        Cancelled = new(root + "/cancelled/") { State = JobState.Cancelled };
    }

    public string Queue { get; }

    /// <summary>
    /// The key prefix that every worker of the queue watches. It contains the ready and the running jobs, timers,
    /// requests to wake a job, workers, marks of order keys, schedules and the queue's settings.
    /// </summary>
    public Folder Live { get; }

    /// <summary>The key prefix of the jobs that wait for a worker, or will be due soon.</summary>
    public Folder Ready { get; }

    /// <summary>
    /// The key prefix of the running jobs. The create revision of a job's key here is the fencing token of its worker's
    /// claim.
    /// </summary>
    public Folder Running { get; }

    /// <summary>
    /// The key prefix of the jobs that wait for a later time, a signal or a child. Workers do not watch it, so these
    /// jobs cost them nothing.
    /// </summary>
    public Folder Later { get; }

    /// <summary>
    /// The key prefix of the jobs that their last worker could not run. Workers treat them as ready, so that each new
    /// process tries them once (rule J14).
    /// </summary>
    public Folder Parked { get; }

    /// <summary>The key prefix that has a mark for each job that is half done, so that they can be counted.</summary>
    public Folder AwaitsUndo => field ??= new(root + "/awaits-undo/");

    public Folder Done { get; }

    /// <summary>
    /// The key prefix of the small records that keep the ids of done jobs taken (rule J19). Lists and counts leave them
    /// out.
    /// </summary>
    public Folder Remembered { get; }

    public Folder Dead { get; }

    public Folder Cancelled { get; }

    /// <summary>
    /// The key prefix of the child jobs that are dead or cancelled. Lists and counts leave them out, because their
    /// parent stands for them.
    /// </summary>
    public Folder FailedChild => field ??= new(root + "/failed-child/") { State = null };

    /// <summary>
    /// The key prefix of the queue's timers. A key <c>TIME/ID</c> tells the workers to check that job once that time
    /// has come (rule J6).
    /// </summary>
    public Folder Timer => field ??= new(root + "/live/timer/");

    /// <summary>
    /// The key prefix of the wake keys, which tell the workers to check a job now (rule J6). A key is the job's id, a
    /// tab, and the reason: the name of a child that has ended, <c>/:signal</c>, or nothing.
    /// </summary>
    public Folder Wake => field ??= new(root + "/live/wake/");

    /// <summary>
    /// The key prefix under which each live worker has one key. The key is attached to the worker's lease, so it
    /// disappears when the worker dies.
    /// </summary>
    public Folder Worker => field ??= new(root + "/live/worker/");

    /// <summary>
    /// The key prefix that has a mark for each order key whose first job waits in <see cref="Later"/>. Workers do not
    /// see that job, and would otherwise start the second one (rule J7).
    /// </summary>
    public Folder Order => field ??= new(root + "/live/order/");

    /// <summary>
    /// The key prefix under which each running job with a concurrency key occupies one key <c>NUMBER/KEY</c>, which
    /// lets the store enforce the limit of that concurrency key (rule J8).
    /// </summary>
    public Folder Slot => field ??= new(root + "/slot/");

    /// <summary>The key prefix of the queue's pause and limits (see <see cref="QueueControl"/>).</summary>
    public Folder Control => field ??= new(root + "/live/control/");

    public Folder Schedule => field ??= new(root + "/live/schedule/");

    /// <summary>
    /// The key prefix that holds, for each schedule, the hashes of the definitions that hosts have declared (rule J9).
    /// </summary>
    public Folder Declared => field ??= new(root + "/declared/");

    /// <summary>Returns the id of a job's parent, or null if the job is not a child.</summary>
    public static string? ParentOf(string id) =>
        id.LastIndexOf(ChildSeparator, StringComparison.Ordinal) is >= 0 and var end ? id[..end] : null;

    /// <summary>Parses a worker's id from its hexadecimal text. Returns null if the text is not such an id.</summary>
    public static long? WorkerOf(string? text) =>
        long.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long id) ? id : null;

    /// <summary>
    /// Throws unless a caller may choose this text as the id of a job or the name of a step. It must be a valid id, and
    /// must not look like the id of a child.
    /// </summary>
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
        if (!IsId(id))
        {
            throw new ArgumentException(
                $"An id, a key or the name of a step must have 1 to {MaxIdLength} characters, and no control character. Nothing was written.",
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
                $"The name of a {parameter} must have 1 to {MaxNameLength} characters, no '/' and no control character.",
                parameter
            );
        }
    }

    public static bool IsId(string id) => id.Length is > 0 and <= MaxIdLength && !id.Any(char.IsControl);

    public static bool IsName(string name) =>
        name.Length is > 0 and <= MaxNameLength && !name.Any(c => c == '/' || char.IsControl(c));

    /// <summary>
    /// Returns the key prefixes, one for each state, under which the job with this id may be stored. The first one that
    /// has it counts, because a job that is done may already have its record under <see cref="Remembered"/>.
    /// </summary>
    public Folder[] FoldersOf(string id) =>
        ParentOf(id) is null
            ? [Ready, Running, Later, Parked, Done, Dead, Cancelled, Remembered]
            : [Ready, Running, Later, Parked, Done, FailedChild];

    /// <summary>Returns the key prefix of the job that a watched key stands for, or null if it is no job's record.</summary>
    public Folder? LiveFolderOf(ReadOnlyMemory<byte> key) =>
        key switch
        {
            _ when Ready.Has(key) => Ready,
            _ when Running.Has(key) => Running,
            _ when Parked.Has(key) => Parked,
            _ => null,
        };

    /// <summary>
    /// Returns the key prefixes of the jobs in a state, or in any state if it is null. Failed children are left out.
    /// </summary>
    public Folder[] FoldersOf(JobState? state) =>
        Array.FindAll([Ready, Running, Later, Parked, Done, Dead, Cancelled], one =>
            state is null || one.State == state
        );

    /// <summary>
    /// Returns the key prefix under which a job keeps a large payload, its progress, its journal of steps and its
    /// signals. A later job with the same id has another prefix.
    /// </summary>
    /// <remarks>
    /// A child's folder lies within that of its parent. So the data of a finished child is still there if the parent
    /// must undo it, and one delete removes the whole tree.
    /// </remarks>
    public Folder DataOf(JobRecord job) =>
        new(
            job.ParentData is { } parent
                ? $"{parent}{Children}{job.Nonce:x}/"
                : $"{root}/data/{job.CreatedAt.UtcTicks:x}-{job.Nonce:x}/"
        );

    /// <summary>Returns the key prefix of the data of all descendants of a job.</summary>
    public Folder ChildrenOf(JobRecord job) => new(DataOf(job).Text(Children));

    /// <summary>
    /// Returns the data of the descendants within a range that <see cref="DataOf"/> or <see cref="ChildrenOf"/> has
    /// given. For another range it returns null, or a part of it without keys.
    /// </summary>
    public static KeyRange? DescendantsIn(KeyRange folder)
    {
        if (folder != KeyRange.Prefix(folder.Start))
        {
            return null;
        }

        string prefix = KeyText.Of(folder.Start);
        return prefix.EndsWith($"/{Children}", StringComparison.Ordinal) ? folder : KeyRange.Prefix(prefix + Children);
    }

    /// <summary>Returns the key prefix of a job's unread signals.</summary>
    public Folder SignalsOf(JobRecord job) => new(DataOf(job).Text("signals/"));

    /// <summary>
    /// Returns the key prefix of the signals that a job has read. Each start of the job has a
    /// <see cref="Folder.Part"/>, so that a restart can read them again.
    /// </summary>
    public Folder TakenSignalsOf(JobRecord job) => new(DataOf(job).Text("taken-signals/"));

    /// <summary>
    /// Returns the key prefix of the ids of a job's last signals, with a <see cref="Folder.Part"/> for each group of
    /// them. These ids let the job ignore a signal that is sent twice.
    /// </summary>
    public Folder SignalIdsOf(JobRecord job) => new(DataOf(job).Text("signal-ids/"));

    /// <summary>
    /// Returns the key that exists while senders may append signals to a job. They depend on this key and not on the
    /// job's record, which changes with each claim (rule J11).
    /// </summary>
    public byte[] MailboxKeyOf(JobRecord job) => DataOf(job)["mailbox"];

    /// <summary>
    /// Returns the key that exists while a job is being stopped. The claim of each descendant checks that this key is
    /// missing, so none of them starts after the stop (rule J13).
    /// </summary>
    public string StopKeyOf(JobRecord job) => DataOf(job).Text("stopped");

    /// <summary>Returns conditions that hold while no job with this id is waiting or running.</summary>
    public Compare[] IsNotOpen(string id) =>
        [
            Conditions.Missing(Ready[id]),
            Conditions.Missing(Running[id]),
            Conditions.Missing(Later[id]),
            Conditions.Missing(Parked[id]),
        ];

    /// <summary>Returns the key prefix of a job's journal, which records its steps, waits and children.</summary>
    public Folder StepsOf(JobRecord job) => new(DataOf(job).Text("steps/"));

    public static Folder StepsOfParent(JobRecord child) => new(child.ParentData + "steps/");

    public byte[] WorkerKey(long worker) => Worker[$"{worker:x}"];

    public byte[] SlotOf(JobRecord job) => Slot[$"{job.Slot:x}/{job.ConcurrencyKey}"];

    /// <summary>Returns the range of all keys that tell the workers to check one job now (<c>Wake</c>).</summary>
    public KeyRange WakesOf(string id) => KeyRange.Prefix(Wake[id + '\t']);

    /// <summary>
    /// Returns the key of a job's timer. The time is rounded up to a whole millisecond, so that the timer never fires
    /// early.
    /// </summary>
    /// <param name="time">When a worker must check the job.</param>
    /// <param name="id">The job's id.</param>
    /// <param name="sequence">
    /// Set for a delayed job that joins the jobs of its order key at that time. Timers of one millisecond then sort by
    /// their exact time, and then by this number.
    /// </param>
    public byte[] TimerAt(DateTimeOffset time, string id, long? sequence = null)
    {
        long milliseconds = (time.UtcTicks + TimeSpan.TicksPerMillisecond - 1) / TimeSpan.TicksPerMillisecond;
        string place = sequence is null ? "" : $":{time.UtcTicks:x16}{sequence:x16}";
        return Timer[string.Create(CultureInfo.InvariantCulture, $"{milliseconds:D15}{place}/{id}")];
    }

    /// <summary>
    /// Parses the key of a timer. Returns null if it is not a key that <see cref="TimerAt"/> has made.
    /// </summary>
    public (DateTimeOffset Time, string Id, bool EntersOrder)? TimerOf(ReadOnlyMemory<byte> key) =>
        Timer.IdOf(key)?.Split('/', 2) is [{ Length: >= TimeDigits } text, { Length: > 0 } id]
        && long.TryParse(text.AsSpan(0, TimeDigits), NumberStyles.None, CultureInfo.InvariantCulture, out long time)
        && time <= DateTimeOffset.MaxValue.UtcTicks / TimeSpan.TicksPerMillisecond
            ? (new DateTimeOffset(time * TimeSpan.TicksPerMillisecond, TimeSpan.Zero), id, text.Length > TimeDigits)
            : null;

    /// <summary>A folder: all keys that consist of one prefix and an id.</summary>
    internal sealed class Folder(string text)
    {
        private readonly byte[] prefix = KeyText.Bytes(text);

        /// <summary>
        /// The state of the jobs that are stored under this key prefix, or null if only their records tell it.
        /// </summary>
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

        /// <summary>
        /// Returns the id that follows this prefix in a key, or null if the key has another prefix or is not valid
        /// UTF-8.
        /// </summary>
        public string? IdOf(ReadOnlyMemory<byte> key) =>
            Has(key) && System.Text.Unicode.Utf8.IsValid(key.Span[prefix.Length..])
                ? Encoding.UTF8.GetString(key.Span[prefix.Length..])
                : null;

        public string Text(string id) => text + id;

        /// <summary>Returns a numbered folder within this one. Such folders sort by their numbers.</summary>
        public Folder Part(long number) => new($"{text}{number:x16}/");

        /// <summary>Returns the range of the numbered folders that come before this number.</summary>
        public KeyRange PartsBefore(long number) => new(prefix, Part(number).prefix);

        public DeleteOperation Delete(string id) => new(KeyRange.Single(this[id]));

        public PutOperation Put(string id, ReadOnlyMemory<byte> value = default) => new(this[id], value);

        public RangeOperation Get(string id) => new(new RangeQuery(KeyRange.Single(this[id])));
    }
}
