using Loom.Jobs;

namespace LoomSamples;

/// <summary>Runs on every server. If its server dies between the mail and the end of the job, the mail is sent again.</summary>
internal sealed class Mailer(ILogger<Mailer> log) : IJobHandler<Order>
{
    public Task RunAsync(Order order, JobContext job, CancellationToken cancellationToken)
    {
        // A real shop calls its mail service here, with job.IdempotencyKey as the key against duplicates.
        log.LogInformation("Dear {Customer}, thank you for {Count} x {Item}.", order.Customer, order.Count, order.Item);
        return Task.CompletedTask;
    }
}
