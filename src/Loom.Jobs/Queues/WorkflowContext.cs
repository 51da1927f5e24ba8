using System.Runtime.CompilerServices;
using Loom.Core.Records;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Jobs;

/// <summary>
/// The job that a workflow is running. Use it to take durable steps, to wait, and to call children. A workflow may
/// await nothing else, because Loom replays it from its first line after each wait and takeover.
/// </summary>
/// <remarks>
/// A step that has failed for good throws <see cref="StepFailedException"/>, and a cancel throws
/// <see cref="JobCanceledException"/>. So <c>catch</c> and <c>finally</c> run, and may call
/// <see cref="CleanUpAsync"/>. They do not run when the job leaves its worker to wait.
/// </remarks>
public sealed partial class WorkflowContext
{
    private readonly Replay replay;
    private readonly HashSet<string> idNames = [];
    private readonly List<Func<LoomTransaction, Task>> completions = [];

    internal WorkflowContext(Replay replay) => this.replay = replay;

    /// <summary>The job's id.</summary>
    public string Id => Job.Id;

    /// <inheritdoc cref="JobContext.Payload"/>
    public ReadOnlyMemory<byte> Payload => replay.Job.Payload;

    /// <summary>
    /// The time to use in place of <see cref="DateTime.UtcNow"/>. In the workflow, it is the time at which the last
    /// step or wait has ended, and so is the same in each replay. Inside a step, it is the current time.
    /// </summary>
    public DateTimeOffset UtcNow => Attempt is null ? replay.Now : Job.Now;

    /// <summary>
    /// A logger that leaves out what an earlier run of the workflow has logged. Its category is
    /// <c>Loom.Jobs.Workflow</c>.
    /// </summary>
    public ILogger Logger =>
        field ??= new ReplayLogger(
            replay,
            Job.Held?.Worker.Options.LoggerFactory?.CreateLogger(JobLog.Category + ".Workflow") ?? NullLogger.Instance
        );

    /// <summary>
    /// A key of 32 hex digits by which another system can recognize a repeated call. Each step and each undo has its
    /// own key, which is the same in all attempts. A job that starts again with an empty journal gets new keys, and so
    /// does a step that a retry runs again after its undo.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// The caller is not inside a step. For an id that several steps share, use <see cref="NewGuid"/>.
    /// </exception>
    public string IdempotencyKey
    {
        get
        {
            StepAttempt attempt = RequireAttempt(nameof(IdempotencyKey));
            return attempt.Held.IdempotencyKeyOf($"{attempt.IsUndo} {attempt.Begun.Reruns} {attempt.Name}");
        }
    }

    /// <summary>The services of the current step or undo. Each attempt has its own scope, which ends with it.</summary>
    /// <exception cref="InvalidOperationException">
    /// The caller is not inside a step, or the worker belongs to no host.
    /// </exception>
    public IServiceProvider Services => RequireAttempt(nameof(Services)).Services;

    /// <inheritdoc cref="JobContext.FencingToken"/>
    /// <exception cref="InvalidOperationException">The caller is not inside a step.</exception>
    public FencingToken FencingToken => RequireAttempt(nameof(FencingToken)).Held.Fence;

    /// <inheritdoc cref="JobContext.Fenced"/>
    /// <exception cref="InvalidOperationException">The caller is not inside a step.</exception>
    public FencedStore Fenced => RequireAttempt(nameof(Fenced)).Held.Fenced;

    internal ReadOnlyMemory<byte> Result { get; private set; }

    /// <summary>The workflow's own writes for the transaction that completes the job.</summary>
    internal Func<LoomTransaction, Task>? Completion => completions.Count == 0 ? null : BuildCompletionAsync;

    /// <summary>
    /// The payload with which the job continues as new, or null if the workflow has not asked for that.
    /// </summary>
    internal ReadOnlyMemory<byte>? Successor { get; private set; }

    private ReplayedJob Job => replay.Job;

    private StepAttempt? Attempt => Job.Attempt;

    /// <inheritdoc cref="JobContext.GetPayload"/>
    public T GetPayload<T>()
    {
        JobKindAttribute.Require<T>(Id, Job.Record.Kind);
        return JobValues.Read<T>("The payload", Payload, Job.Json);
    }

    /// <summary>
    /// Returns an id in place of <see cref="Guid.NewGuid"/>. It is the same in each replay, and differs for each job
    /// and name.
    /// </summary>
    /// <param name="name">Says what the id is for. Each id of a job needs its own name.</param>
    public Guid NewGuid(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (Attempt is null && replay.AcceptsCall() && !idNames.Add(name))
        {
            replay.Stop(WorkflowFaults.NameUsedTwice(name));
        }

        byte[] bytes = Job.Record.HashOf(Id, $"guid {name}")[..16];

        // Version 8 and the variant of RFC 9562 mark an id that is made from a hash.
        bytes[6] = (byte)((bytes[6] & 0x0F) | 0x80);
        bytes[8] = (byte)((bytes[8] & 0x3F) | 0x80);
        return new Guid(bytes, bigEndian: true);
    }

    /// <summary>
    /// Guards a change of the workflow. It returns false only for a job that an older version has already taken past
    /// its first call for this version, so that job replays the old code. All other jobs take the new code. A job gets
    /// the same answer in each place, until it continues as new or starts again from the top. Once the answer was true, no
    /// older version continues the job.
    /// </summary>
    /// <param name="version">The <see cref="JobVersionAttribute"/> that has brought the change.</param>
    /// <exception cref="ArgumentOutOfRangeException">The workflow does not have this version yet.</exception>
    /// <example>
    /// <code>
    /// if (job.IsVersionAtLeast(2))
    /// {
    ///     await job.DelayAsync("cooling-off", TimeSpan.FromDays(1));
    /// }
    /// </code>
    /// </example>
    public bool IsVersionAtLeast(int version)
    {
        if (version > replay.Version)
        {
            throw new ArgumentOutOfRangeException(
                nameof(version),
                $"The workflow has version {replay.Version}. Give it [JobVersion({version})]."
            );
        }

        return replay.AcceptsCall() && replay.Entries.VersionAnswers.GetOrAdd(version, replay.VersionHere() >= version);
    }

    /// <summary>
    /// Says that this version no longer has a step, a wait or a child that running jobs may have recorded. Call it in
    /// the first line. If the step has an undo, keep it under <c>!job.IsVersionAtLeast</c> instead, or that undo would
    /// fail.
    /// </summary>
    /// <param name="name">The name that it had.</param>
    public void DropStep(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (replay.AcceptsCall())
        {
            replay.Drop(name);
        }
    }

    /// <summary>
    /// Sets the result of the job, which its parent and <see cref="JobDetails.GetResult"/> return. It is stored when
    /// the job is done.
    /// </summary>
    /// <exception cref="NotSupportedException">The value could not be read back from JSON.</exception>
    public void SetResult<T>(T result)
    {
        if (replay.AcceptsCall())
        {
            Result = JobValues.Write(result, Job.Json);
        }
    }

    /// <summary>
    /// Adds your own writes to the transaction that completes the job when the workflow has returned. So they are
    /// applied exactly once, and never for a job that is cancelled.
    /// </summary>
    /// <param name="build">
    /// Reads and writes. It may be async, and it runs again after a conflict, as in <c>CommitAsync</c>. If it throws,
    /// the job is parked.
    /// </param>
    [OverloadResolutionPriority(1)]
    public void CommitWithCompletion(Func<LoomTransaction, Task> build)
    {
        ArgumentNullException.ThrowIfNull(build);
        if (replay.AcceptsCall())
        {
            completions.Add(build);
        }
    }

    /// <inheritdoc cref="CommitWithCompletion(Func{LoomTransaction, Task})"/>
    public void CommitWithCompletion(Action<LoomTransaction> build) => CommitWithCompletion(AsAsync(build));

    /// <inheritdoc cref="CommitWithCompletion(Func{LoomTransaction, Task})"/>
    /// <remarks>
    /// The function's result is ignored. If it is a task of a kind that the other overloads do not await, the call is
    /// refused.
    /// </remarks>
    public void CommitWithCompletion<TIgnored>(Func<LoomTransaction, TIgnored> build) =>
        CommitWithCompletion(JobContext.WithoutResult(build));

    /// <summary>
    /// Ends this run of the workflow, and starts the same job again with a new payload and an empty journal. Use it for
    /// a loop without an end. The job keeps its id and its unread signals, and a cancel still reaches it.
    /// </summary>
    /// <param name="payload">What the next run gets. It must be of the job's kind.</param>
    /// <returns>
    /// A task that never ends, so no code after its await runs. The steps so far count as done, and are never undone.
    /// </returns>
    public Task ContinueAsNewAsync<TJob>(TJob payload)
    {
        JobKindAttribute.Require<TJob>(Id, Job.Record.Kind);
        if (replay.Refuse<NoResult?>(nameof(ContinueAsNewAsync)) is { } refused)
        {
            return refused;
        }

        if (replay.Branches.Current != replay.Branches.Root)
        {
            replay.Stop(WorkflowFaults.ContinuesInBranch());
        }

        Successor ??= StoreJson.Of<TJob>(Job.Json).Write(payload).ToArray();
        return new TaskCompletionSource().Task;
    }

    /// <summary>
    /// Deserializes the progress that this or an earlier attempt of the current step or undo has saved.
    /// </summary>
    /// <returns>The progress, or the default of the type if none was saved.</returns>
    /// <exception cref="InvalidOperationException">The caller is not inside a step.</exception>
    public T? GetProgress<T>() =>
        JobValues.Read<T>("The progress", RequireAttempt(nameof(GetProgress)).Begun.Progress, Job.Json);

    /// <summary>
    /// Saves the progress of the current step or undo, from which its next attempt can continue. Each step has its own.
    /// An attempt that fails after a new progress counts as the first.
    /// </summary>
    /// <param name="progress">What a later attempt gets from <see cref="GetProgress"/>.</param>
    /// <param name="build">
    /// Your own writes, which are applied together with the progress. It runs again after a conflict.
    /// </param>
    /// <exception cref="InvalidOperationException">The caller is not inside a step.</exception>
    /// <exception cref="FenceLostException">This worker no longer has the job. Nothing was applied.</exception>
    [OverloadResolutionPriority(1)]
    public Task HeartbeatAsync<T>(T progress, Func<LoomTransaction, Task>? build = null) =>
        RequireAttempt(nameof(HeartbeatAsync)).SaveAsync(StoreJson.Of<T>(Job.Json).Write(progress), build);

    /// <inheritdoc cref="HeartbeatAsync{T}(T, Func{LoomTransaction, Task})"/>
    public Task HeartbeatAsync<T>(T progress, Action<LoomTransaction> build) =>
        HeartbeatAsync(progress, AsAsync(build));

    private static Func<LoomTransaction, Task> AsAsync(Action<LoomTransaction> build)
    {
        ArgumentNullException.ThrowIfNull(build);
        return transaction =>
        {
            build(transaction);
            return Task.CompletedTask;
        };
    }

    private async Task BuildCompletionAsync(LoomTransaction transaction)
    {
        foreach (Func<LoomTransaction, Task> build in completions)
        {
            await build(transaction).ConfigureAwait(false);
        }
    }

    private StepAttempt RequireAttempt(string member) =>
        Attempt
        ?? throw new WorkflowFaultException(
            $"job.{member} belongs into the function of a step or an undo. Nothing was written. Move the call into job.StepAsync."
        );
}
