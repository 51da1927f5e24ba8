using System.Text.Json;

namespace Loom.Jobs;

/// <summary>A job as the store keeps it. Only its reader sets a property in place.</summary>
internal sealed partial record JobRecord
{
    public static readonly TimeSpan LongestWait = TimeSpan.FromDays(36_500);

    /// <summary>The due time of a job that only a signal or a child can wake.</summary>
    public static readonly DateTimeOffset Never = DateTimeOffset.MaxValue;

    public JobState State { get; set; }

    /// <summary>Null: the record cannot be read.</summary>
    public string? Kind { get; set; }

    /// <summary>Tells this job from an earlier or a later one with the same id.</summary>
    public long Nonce { get; set; }

    /// <summary>Empty if it is too large to be written with each claim, and when the job is done.</summary>
    public ReadOnlyMemory<byte> Payload { get; set; }

    public ReadOnlyMemory<byte> Result { get; set; }

    public DateTimeOffset CreatedAt { get; set; }

    public DateTimeOffset? DueAt { get; set; }

    /// <summary>Since when a job that has waited is due. Only for metrics: it is due on every clock.</summary>
    public DateTimeOffset? WokenAt { get; set; }

    public DateTimeOffset? EndedAt { get; set; }

    /// <summary>When a timer forgets a job that has ended. Null: it has a lease, or no worker has set the time yet.</summary>
    public DateTimeOffset? ExpiresAt { get; set; }

    /// <summary>The revision at which the job first became ready, which is its age. 0: it has not, or just now.</summary>
    public long Turn { get; set; }

    /// <summary>Orders the jobs of one turn.</summary>
    public long Sequence { get; set; }

    public int Priority { get; set; }

    public int Attempts { get; set; }

    public int MaxAttempts { get; set; }

    public int Takeovers { get; set; }

    /// <summary>How often the job was retried. A step or an undo of an earlier round is due, with all its attempts.</summary>
    public int Round { get; set; }

    /// <summary>The round that began when the job last went on after its end. Only earlier failures are taken back.</summary>
    public int Revival { get; set; }

    /// <summary>An undo that has failed in an earlier round than this counts as done.</summary>
    public int SkipsUndoBefore { get; set; }

    /// <summary>How often the job has begun anew after an undo.</summary>
    public int Restarts { get; set; }

    public string? Worker { get; set; }

    public long WorkerId { get; set; }

    /// <summary>The claim that ended last by its own write. By it a worker that got no response recognises that write.</summary>
    public long Claim { get; set; }

    /// <summary>The ids of the workers that have died with this job in a row, with spaces between (J4).</summary>
    public string? Suspects { get; set; }

    public string? Error { get; set; }

    /// <inheritdoc cref="StepRecord.Causes"/>
    public string? Causes { get; set; }

    public string? UndoError { get; set; }

    /// <summary>Why the last worker could not run the job (J14). The next claim clears it.</summary>
    public string? Unread { get; set; }

    /// <summary>How many signals the job was sent. It numbers them.</summary>
    public long Signals { get; set; }

    /// <summary>The version of the workflow that has last left the job to wait.</summary>
    public int Version { get; set; }

    /// <summary>When a worker last claimed it.</summary>
    public DateTimeOffset? ClaimedAt { get; set; }

    public JobTermination Termination { get; set; }

    /// <summary>Whether it is stopped because an ancestor is.</summary>
    public bool IsStoppedByParent { get; set; }

    /// <summary>
    /// The keys that say that an ancestor is stopped, each in a line. No worker begins the job while one of them exists
    /// (J13). It is null for a job that is no child, or that was called to clean up.
    /// </summary>
    public string? StopKeys { get; set; }

    /// <summary>As JSON.</summary>
    public ReadOnlyMemory<byte> Failures { get; set; }

    public TimeSpan? Timeout { get; set; }

    /// <summary>The time from the enqueue to the first deadline. A retry after the deadline gets as much again.</summary>
    public TimeSpan? TimeAllowed { get; set; }

    public DateTimeOffset? DeadlineAt { get; set; }

    public string? OrderKey { get; set; }

    public string? ConcurrencyKey { get; set; }

    public int ConcurrencyLimit { get; set; }

    /// <summary>The place that a running job has within the limit of its concurrency key.</summary>
    public int Slot { get; set; }

    /// <summary>The W3C <c>traceparent</c> of the enqueue.</summary>
    public string? Trace { get; set; }

    /// <summary>Not null: the handler has left to wait for this, and its next run is the same attempt.</summary>
    public string? WaitsFor { get; set; }

    /// <summary>Not null: the job goes no further. It ends so when its steps are undone (J13).</summary>
    public JobState? EndsAs { get; set; }

    /// <summary>A finished step has an undo that has not succeeded.</summary>
    public bool HasUndo { get; set; }

    public bool IsUndone { get; set; }

    /// <summary>The payload has a key of its own.</summary>
    public bool HasPayload { get; set; }

    public bool HasProgress { get; set; }

    /// <summary>The handler has recorded a step. While the job runs, only its worker knows.</summary>
    public bool HasSteps { get; set; }

    /// <summary>The job's data may have signals, or what is left of the children of an earlier start.</summary>
    public bool HasJournal { get; set; }

    public string? ParentQueue { get; set; }

    /// <summary>The prefix of the parent's data. Null: the job is no child.</summary>
    public string? ParentData { get; set; }

    /// <summary>The orders in which the jobs above this child are first, each as a line <c>QUEUE/KEY</c>.</summary>
    public string? ParentOrders { get; set; }

    /// <summary>The record of the job that takes this one's place when it has ended.</summary>
    public ReadOnlyMemory<byte> Next { get; set; }

    /// <summary>Bytes that no queue wrote, or that a disk has lost, read as a job that a worker puts aside.</summary>
    public static JobRecord Read(ReadOnlyMemory<byte> bytes) =>
        Fields.Read<JobRecord>(bytes, Layout)
        ?? new()
        {
            EndsAs = JobState.Dead,
            Error = "The job's record cannot be read. Another program wrote its key, or its value is lost.",
        };

    public byte[] ToBytes() => Fields.Write(this, Layout);

    public JobInfo ToInfo(string queue, string id) =>
        new()
        {
            Queue = queue,
            Id = id,
            State = State,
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
            IsParked = Unread is not null && IsOpen,
            Worker = Worker,
            Error =
                Unread is not null && IsOpen ? Unread
                : UndoError is null ? Error
                : $"{UndoError}\nThe undo began after: {Error ?? "a cancel"}",
            Failures = ReadFailures(),
        };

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
        job.Signals = fields.Of(job.Signals);
        job.Version = fields.Of(job.Version);
        job.ClaimedAt = fields.Of(job.ClaimedAt);
        job.Termination = (JobTermination)fields.Of((int)job.Termination);
        job.IsStoppedByParent = fields.Of(job.IsStoppedByParent);
        job.StopKeys = fields.Of(job.StopKeys);
        job.Causes = fields.Of(job.Causes);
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
