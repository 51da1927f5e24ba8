using Loom.Jobs;
using Microsoft.EntityFrameworkCore;

namespace LoomSamples;

internal sealed record SendReceipt(Guid OrderId);

/// <summary>Runs on any server. If that dies, another one runs the job again, so the handler must be safe to repeat.</summary>
internal sealed class ReceiptSender(ShopContext db, ILogger<ReceiptSender> log) : IJobHandler<SendReceipt>
{
    public async Task RunAsync(SendReceipt payload, JobContext job, CancellationToken cancellationToken)
    {
        Order? order = await db
            .Orders.Include(order => order.Customer)
            .Include(order => order.Lines)
            .SingleOrDefaultAsync(order => order.Id == payload.OrderId, cancellationToken);
        if (order is not { ReceiptSentAt: null })
        {
            return;
        }

        // A real shop calls its mail service here, and gives it job.IdempotencyKey.
        decimal total = order.Lines.Sum(line => line.Price * line.Quantity);
        log.LogInformation("The customer {Customer} gets a receipt for {Total}", order.Customer.UserName, total);
        order.ReceiptSentAt = DateTimeOffset.UtcNow;
        await db.SaveChangesAsync(cancellationToken);
    }
}
