using Loom.Jobs;

namespace Loom;

/// <summary>Gives a store its queues of background jobs.</summary>
public static class LoomStoreJobExtensions
{
    /// <summary>
    /// Returns the job queue with this name. All servers that use the name share the queue. It need not be created
    /// first, and this call does not contact the cluster.
    /// </summary>
    /// <param name="store">A replica or a client.</param>
    /// <param name="queue">The name of the queue: 1 to 200 characters, without '/'.</param>
    /// <example>
    /// <code>
    /// JobQueue mail = store.Jobs("mail");
    /// await mail.EnqueueAsync(new Mail("ann@example.com"));
    /// </code>
    /// </example>
    public static JobQueue Jobs(this ILoomStore store, string queue) => new(store, queue);
}
