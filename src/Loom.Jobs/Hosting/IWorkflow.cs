namespace Loom.Jobs;

/// <summary>
/// Runs the jobs of one kind as durable steps, so that a job can take days and outlive its server. Register it with
/// <c>AddJobHandler</c>.
/// </summary>
/// <remarks>
/// Loom replays <see cref="RunAsync"/> from its first line after each wait and takeover, and a finished step then
/// returns its stored result. So the method must make the same calls each time, and may await only those of its
/// <see cref="WorkflowContext"/>. Everything else belongs into a step. Its constructor may take no scoped service: get
/// those from <see cref="WorkflowContext.Services"/> inside a step.
/// </remarks>
/// <typeparam name="TJob">
/// The type of the payload, which gives the kind of the job (see <see cref="JobKindAttribute"/>).
/// </typeparam>
/// <example>
/// <code>
/// public sealed record Welcome(string To);
///
/// public sealed class Onboarding(IMailService mail) : IWorkflow&lt;Welcome&gt;
/// {
///     public async Task RunAsync(Welcome payload, WorkflowContext job)
///     {
///         await job.StepAsync("welcome", ct => mail.SendAsync(payload.To, job.IdempotencyKey, ct));
///         await job.DelayAsync("pause", TimeSpan.FromDays(3));
///         await job.StepAsync("tips", ct => mail.SendAsync(payload.To, job.IdempotencyKey, ct));
///     }
/// }
/// </code>
/// </example>
public interface IWorkflow<in TJob>
{
    /// <summary>
    /// Runs one job. If it returns, the job is done. If it throws a <see cref="JobFailedException"/>, as a failed step
    /// does, the job is undone. Any other exception parks the job until you deploy a fix.
    /// </summary>
    /// <param name="payload">The value that was enqueued.</param>
    /// <param name="job">The running job, with its steps, waits and children.</param>
    Task RunAsync(TJob payload, WorkflowContext job);
}
