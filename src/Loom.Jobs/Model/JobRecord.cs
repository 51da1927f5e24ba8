using System.Security.Cryptography;
using System.Text.Json;
using Loom.Core.Records;

namespace Loom.Jobs;

/// <summary>A job as the store keeps it: the value of the job's key.</summary>
/// <remarks>
/// Treat a record as immutable. Only the code that has just deserialized it sets a property in place. Every change of a
/// job is a method in JobRecord.Changes.cs that returns a new record, and <see cref="JobWrites.Move"/> turns that
/// record into writes.
/// </remarks>
internal sealed partial record JobRecord
{
    /// <summary>The upper bound of every delay, deadline and retention: 100 years.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromDays(36_500);

    /// <summary>The due time of a job that only a signal or a child can wake.</summary>
    public static readonly DateTimeOffset Never = DateTimeOffset.MaxValue;

    /// <summary>The value of <see cref="InDoubt"/> that stands for the handler of a plain job.</summary>
    public const string Handler = "";

    /// <summary>The job's state. A parked job is Waiting here, because workers may claim it (see <see cref="ShownState"/>).</summary>
    public JobState State { get; set; }

    /// <summary>The name that chooses the handler, or null if the stored bytes could not be read.</summary>
    public string? Kind { get; set; }

    /// <summary>A number that tells this job from an earlier or a later one with the same id.</summary>
    public long Nonce { get; set; }

    /// <summary>
    /// The payload, if it is small enough to be written again with each claim. It is empty if the payload has its own
    /// key (<see cref="HasPayload"/>), and is normally dropped when the job is done.
    /// </summary>
    public ReadOnlyMemory<byte> Payload { get; set; }

    public ReadOnlyMemory<byte> Result { get; set; }

    public DateTimeOffset CreatedAt { get; set; }

    /// <summary>
    /// When a waiting job may run. It is null if the job may run now, whatever a worker's clock shows.
    /// </summary>
    public DateTimeOffset? DueAt { get; set; }

    /// <summary>
    /// When the job became due again after a wait. Only metrics use this time, because such a job is due on every
    /// worker's clock.
    /// </summary>
    public DateTimeOffset? WokenAt { get; set; }

    public DateTimeOffset? EndedAt { get; set; }

    /// <summary>
    /// When a timer deletes this job, which has ended. It is null if a lease deletes the job, or if no worker has set
    /// the time yet.
    /// </summary>
    public DateTimeOffset? ExpiresAt { get; set; }

    /// <summary>
    /// The revision at which the job first became ready, by which workers start older jobs first. It is 0 if the job
    /// has not been ready yet. It is also 0 in the write that makes the job ready, so <see cref="StoredJob"/> fills it
    /// in from that write's revision.
    /// </summary>
    public long Turn { get; set; }

    /// <summary>Orders the jobs that first became ready in the same revision (<see cref="Turn"/>).</summary>
    public long Sequence { get; set; }

    /// <summary>
    /// In the outcome of a child that a revert has written again, the revision at which the child ended. Otherwise it
    /// is 0, and the revision of the outcome's key counts.
    /// </summary>
    public long OutcomeRevision { get; set; }

    public int Priority { get; set; }

    public int Attempts { get; set; }

    public int MaxAttempts { get; set; }

    public int Takeovers { get; set; }

    /// <summary>
    /// Counts how often the job was retried by a caller, revived or terminated. A step or an undo that was recorded in
    /// an earlier round is due at once, and has all its attempts again.
    /// </summary>
    public int Round { get; set; }

    /// <summary>
    /// The value of <see cref="Round"/> after a caller last made this job run again when it had ended. A replay may
    /// withdraw only the failures that were recorded with a lower value.
    /// </summary>
    public int Revival { get; set; }

    /// <summary>
    /// The value of <see cref="Round"/> after the last retry of the ended job. A skip and a cancel do not count, because
    /// they must not repeat a failed clean-up that a person may have done by hand.
    /// </summary>
    public int RetryRound { get; set; }

    /// <summary>
    /// The value of <see cref="Round"/>, which counts the job's retries, when a caller last skipped a failed undo. An
    /// undo that failed with a lower value counts as done.
    /// </summary>
    public int SkipsUndoBefore { get; set; }

    /// <summary>
    /// Counts how often the job has started again with an empty journal, for example after an undo or to continue as
    /// new.
    /// </summary>
    public int Restarts { get; set; }

    public string? Worker { get; set; }

    public long WorkerId { get; set; }

    /// <summary>
    /// The fencing token (create revision) of the last claim on this job that its own worker has ended. If the response
    /// to that write is lost, the worker can tell by this number that the write was applied (rule J2).
    /// </summary>
    public long Claim { get; set; }

    /// <summary>
    /// The ids of the workers that have died in a row while they ran this job, in hexadecimal and separated by spaces.
    /// Several deaths suggest that the job kills its process (rule J4).
    /// </summary>
    public string? Suspects { get; set; }

    public string? Error { get; set; }

    /// <inheritdoc cref="StepRecord.Causes"/>
    public string? Causes { get; set; }

    /// <summary>Why an undo or a clean-up has failed for good, or null if none has.</summary>
    public string? UndoError { get; set; }

    /// <summary>
    /// Why the last worker has parked the job: it could not read the job's data (rule J14), or the workflow has a bug.
    /// The next claim resets it to null.
    /// </summary>
    public string? Unread { get; set; }

    /// <summary>
    /// Whether the job may have signals. Its first signal sets this, so that a job without any pays nothing for them.
    /// </summary>
    public bool HasMailbox { get; set; }

    /// <summary>The version of the workflow that last suspended the job.</summary>
    public int Version { get; set; }

    /// <summary>
    /// The newest version of the workflow whose path the job had taken when it last continued as new, or 0. No older one
    /// may run it, because a step may have moved from one round to the next.
    /// </summary>
    public int MinVersion { get; set; }

    /// <summary>The version of the workflow in the worker that has last claimed the job, or 0 if that is unknown.</summary>
    public int ClaimedVersion { get; set; }

    /// <summary>
    /// The version of the workflow whose worker has died at the present end of the journal, or 0 if none has. It may
    /// have begun a step that is not recorded, so the next version must take the same path there (rule J12).
    /// </summary>
    public int LostVersion { get; set; }

    /// <summary>When a worker last claimed the job.</summary>
    public DateTimeOffset? ClaimedAt { get; set; }

    /// <summary>
    /// When a worker must check whether the children of this job still have workers, or null if no child has to end
    /// soon (see <see cref="StrandedChildren"/>).
    /// </summary>
    public DateTimeOffset? CheckChildrenAt { get; set; }

    public JobTermination Termination { get; set; }

    /// <summary>Whether the job was stopped only because one of its ancestors was.</summary>
    public bool IsStoppedByParent { get; set; }

    /// <summary>
    /// The stop keys of all ancestors (see <see cref="JobKeys.StopKeyOf"/>), one in each line. No worker starts the job
    /// while one of these keys exists (rule J13). It is null if the job is not a child, or if its parent has
    /// called it in a clean-up.
    /// </summary>
    public string? StopKeys { get; set; }

    /// <summary>The last failed attempts, as a JSON array of <see cref="JobFailure"/>.</summary>
    public ReadOnlyMemory<byte> Failures { get; set; }

    public TimeSpan? Timeout { get; set; }

    /// <summary>
    /// The time from the enqueue to the first deadline. A retry after the deadline gets as much time again.
    /// </summary>
    public TimeSpan? TimeAllowed { get; set; }

    public DateTimeOffset? DeadlineAt { get; set; }

    public string? OrderKey { get; set; }

    public string? ConcurrencyKey { get; set; }

    public int ConcurrencyLimit { get; set; }

    /// <summary>
    /// The number of the place that this job takes, while it runs, among the jobs that may run at once with its
    /// concurrency key.
    /// </summary>
    public int Slot { get; set; }

    /// <summary>The W3C <c>traceparent</c> of the enqueue.</summary>
    public string? Trace { get; set; }

    /// <summary>
    /// What the suspended workflow waits for, as text for people, or null if the job is not suspended. The run after a
    /// suspension counts as the same attempt.
    /// </summary>
    public string? WaitsFor { get; set; }

    /// <summary>
    /// The state in which a stopped job will end once its steps are undone, or null if the job is not stopped. A job is
    /// stopped when it is cancelled, passes its deadline or fails for good (rule J13).
    /// </summary>
    public JobState? EndsAs { get; set; }

    /// <summary>Whether the job has ended with steps whose undos have not run, or have not succeeded.</summary>
    public bool HasUndo { get; set; }

    /// <summary>Whether a finished step of the job or of a child was undone, so that the job can never go on.</summary>
    public bool IsUndone { get; set; }

    /// <summary>
    /// Why a retry of this ended job is refused, or null if it can go on (see <see cref="RetryPlan"/>). Unless the job
    /// <see cref="IsUndone"/>, a caller may override that.
    /// </summary>
    public string? RetryRefusal { get; set; }

    /// <summary>Whether the caller of the last retry has declared that the job's clean-ups have reversed nothing.</summary>
    public bool IgnoresCleanUp { get; set; }

    /// <summary>
    /// Names the steps that the job has left behind although they had begun, or null if there are none (rule J18).
    /// </summary>
    public string? Unfinished { get; set; }

    /// <summary>
    /// What <see cref="Unfinished"/> said before the job continued as new or was replaced. No retry can finish those
    /// steps, so only a person removes this.
    /// </summary>
    public string? UnfinishedEarlier { get; set; }

    /// <summary>
    /// Whether a caller has cancelled this job or an ancestor. Unlike a deadline, a failure or a race, that is a
    /// decision to undo the job even if an outcome is unknown (rule J17).
    /// </summary>
    public bool IsCancelledByCaller { get; set; }

    /// <summary>
    /// The work that may run at most once and has an unknown outcome: the key of a step in the journal, or
    /// <see cref="Handler"/>. It is null if there is none. The next claim resets it. A cancelled plain job keeps
    /// it, so that a retry asks again (rule J17).
    /// </summary>
    public string? InDoubt { get; set; }

    /// <summary>
    /// What a person has decided about the work in <see cref="InDoubt"/>. A confirmed result is in <see cref="Result"/>.
    /// The next claim resets it, so a decision is never applied to a later attempt.
    /// </summary>
    public JobVerdict Verdict { get; set; }

    /// <summary>Whether the caller of the enqueue has chosen the id, which must then outlast the job (rule J19).</summary>
    public bool HasOwnId { get; set; }

    /// <summary>Whether this is only what is kept of a done job after its retention (see <see cref="OnlyId"/>).</summary>
    public bool IsOnlyId { get; set; }

    /// <summary>Whether the payload is stored under its own key, because it is too large for the record.</summary>
    public bool HasPayload { get; set; }

    /// <summary>Whether a handler may have saved a progress for this job, under a key of its own.</summary>
    public bool HasProgress { get; set; }

    /// <summary>
    /// Whether the job's workflow has recorded a step, a wait or a child. While the job runs, the stored value may be
    /// out of date, because the worker sets it only when it gives up the job.
    /// </summary>
    public bool HasSteps { get; set; }

    /// <summary>
    /// Whether the job may have further keys with signals, or with leftovers of the children from before a restart.
    /// Those keys must be deleted together with the job.
    /// </summary>
    public bool HasJournal { get; set; }

    public string? ParentQueue { get; set; }

    /// <summary>The key prefix of the parent's data, or null if the job is not a child.</summary>
    public string? ParentData { get; set; }

    /// <summary>
    /// The order keys that the ancestors of this child hold, each as a line <c>QUEUE/KEY</c>. A descendant must not use
    /// one of them, because it would wait behind its ancestor for ever.
    /// </summary>
    public string? ParentOrders { get; set; }

    /// <summary>
    /// The serialized record of the job that will replace this one when it has ended. It is empty if there is none.
    /// </summary>
    public ReadOnlyMemory<byte> Next { get; set; }

    /// <summary>
    /// Deserializes a record. If another program wrote the bytes, or a disk has lost them, it returns a record without
    /// a kind, which a worker then marks as dead.
    /// </summary>
    public static JobRecord Read(ReadOnlyMemory<byte> bytes) =>
        Fields.Read<JobRecord>(bytes, Layout)
        ?? new()
        {
            EndsAs = JobState.Dead,
            Error = "The job's record cannot be read. Another program wrote its key, or its value is lost.",
        };

    public byte[] ToBytes() => Fields.Write(this, Layout);

    /// <summary>
    /// Returns a hash of the job's identity and <paramref name="part"/>. It is the same in each attempt and replay,
    /// also after a restore from a backup, and changes when the job restarts from the top.
    /// </summary>
    public byte[] HashOf(string id, string part) => SHA256.HashData(KeyText.Bytes($"{Nonce} {Restarts} {id}\t{part}"));

    public JobInfo ToInfo(string queue, string id) =>
        new()
        {
            Queue = queue,
            Id = id,
            State = ShownState,
            Kind = Kind,
            OrderKey = OrderKey,
            ConcurrencyKey = ConcurrencyKey,
            ParentQueue = ParentQueue,
            Priority = Priority,
            Attempts = Attempts,
            MaxAttempts = MaxAttempts,
            Takeovers = Takeovers,
            CreatedAt = CreatedAt,
            DueAt = DueAt == Never ? null : DueAt,
            Deadline = DeadlineAt,
            EndedAt = EndedAt,
            WaitDescription = DueAt is null ? null : WaitsFor,
            EndsAs = EndsAs,
            IsUndone = IsUndone,
            RetryRefusal = RetryRefusal,
            IsHalfDone = IsHalfDone,
            IsOutcomeUnknown = IsInDoubt,
            Worker = Worker,
            Error = ErrorToShow(),
            Failures = ReadFailures(),
        };

    /// <summary>
    /// Lists the stored fields in their order. Add new fields only at the end (see <see cref="Fields"/>).
    /// </summary>
    private static void Layout(ref Fields fields, JobRecord job)
    {
        job.State = (JobState)fields.Of((int)job.State);
        job.Kind = fields.Of(job.Kind);
        job.Nonce = fields.Of(job.Nonce);
        job.Payload = fields.Of(job.Payload);
        job.Result = fields.Of(job.Result);
        job.CreatedAt = fields.Of(job.CreatedAt) ?? default;
        job.DueAt = fields.Of(job.DueAt);
        job.WokenAt = fields.Of(job.WokenAt);
        job.EndedAt = fields.Of(job.EndedAt);
        job.ExpiresAt = fields.Of(job.ExpiresAt);
        job.Turn = fields.Of(job.Turn);
        job.Sequence = fields.Of(job.Sequence);
        job.Priority = fields.Of(job.Priority);
        job.Attempts = fields.Of(job.Attempts);
        job.MaxAttempts = fields.Of(job.MaxAttempts);
        job.Takeovers = fields.Of(job.Takeovers);
        job.Round = fields.Of(job.Round);
        job.Restarts = fields.Of(job.Restarts);
        job.Worker = fields.Of(job.Worker);
        job.WorkerId = fields.Of(job.WorkerId);
        job.Claim = fields.Of(job.Claim);
        job.Suspects = fields.Of(job.Suspects);
        job.Error = fields.Of(job.Error);
        job.UndoError = fields.Of(job.UndoError);
        job.Failures = fields.Of(job.Failures);
        job.Timeout = fields.Of(job.Timeout);
        job.TimeAllowed = fields.Of(job.TimeAllowed);
        job.DeadlineAt = fields.Of(job.DeadlineAt);
        job.OrderKey = fields.Of(job.OrderKey);
        job.ConcurrencyKey = fields.Of(job.ConcurrencyKey);
        job.ConcurrencyLimit = fields.Of(job.ConcurrencyLimit);
        job.Slot = fields.Of(job.Slot);
        job.Trace = fields.Of(job.Trace);
        job.WaitsFor = fields.Of(job.WaitsFor);
        job.EndsAs = fields.Of((int)(job.EndsAs ?? 0)) is not 0 and var end ? (JobState)end : null;
        job.HasUndo = fields.Of(job.HasUndo);
        job.IsUndone = fields.Of(job.IsUndone);
        job.HasPayload = fields.Of(job.HasPayload);
        job.HasProgress = fields.Of(job.HasProgress);
        job.HasSteps = fields.Of(job.HasSteps);
        job.HasJournal = fields.Of(job.HasJournal);
        job.ParentQueue = fields.Of(job.ParentQueue);
        job.ParentData = fields.Of(job.ParentData);
        job.ParentOrders = fields.Of(job.ParentOrders);
        job.Next = fields.Of(job.Next);
        job.Revival = fields.Of(job.Revival);
        job.SkipsUndoBefore = fields.Of(job.SkipsUndoBefore);
        job.Unread = fields.Of(job.Unread);
        job.HasMailbox = fields.Of(job.HasMailbox);
        job.Version = fields.Of(job.Version);
        job.RetryRound = fields.Of(job.RetryRound);
        job.ClaimedVersion = fields.Of(job.ClaimedVersion);
        job.LostVersion = fields.Of(job.LostVersion);
        job.MinVersion = fields.Of(job.MinVersion);
        job.ClaimedAt = fields.Of(job.ClaimedAt);
        job.Termination = (JobTermination)fields.Of((int)job.Termination);
        job.IsStoppedByParent = fields.Of(job.IsStoppedByParent);
        job.StopKeys = fields.Of(job.StopKeys);
        job.CheckChildrenAt = fields.Of(job.CheckChildrenAt);
        job.Causes = fields.Of(job.Causes);
        job.OutcomeRevision = fields.Of(job.OutcomeRevision);
        job.RetryRefusal = fields.Of(job.RetryRefusal);
        job.IgnoresCleanUp = fields.Of(job.IgnoresCleanUp);
        job.Unfinished = fields.Of(job.Unfinished);
        job.UnfinishedEarlier = fields.Of(job.UnfinishedEarlier);
        job.IsCancelledByCaller = fields.Of(job.IsCancelledByCaller);
        job.InDoubt = fields.Of(job.InDoubt);
        job.Verdict = (JobVerdict)fields.Of((int)job.Verdict);
        job.HasOwnId = fields.Of(job.HasOwnId);
        job.IsOnlyId = fields.Of(job.IsOnlyId);
    }

    private string? ErrorToShow()
    {
        if (IsParked)
        {
            return Unread;
        }

        string? error =
            UndoError is null || EndsAs is null
                ? UndoError ?? Error
                : $"{UndoError}\nThe undo began after: {Error ?? "a cancel"}";
        return Report is null
            ? error
            : $"{error}\n{Report} Check its effect, and then skip the job's undo to clear this report.".TrimStart();
    }

    private JobFailure[] ReadFailures()
    {
        try
        {
            return Failures.IsEmpty
                ? []
                : JsonSerializer.Deserialize(Failures.Span, JobJson.Default.JobFailureArray) ?? [];
        }
        catch (JsonException)
        {
            return [];
        }
    }
}
