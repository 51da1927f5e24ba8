namespace Loom.Core.Model;

/// <summary>
/// What a transaction does with its process's place in the cluster's queue of processes that wait to write the same
/// keys (rule X5). The values are stored in the log.
/// </summary>
internal enum TurnStep
{
    /// <summary>
    /// Joins the queue of processes that wait to write the keys, but only if another process waits there for one of
    /// them. Otherwise it costs no log entry.
    /// </summary>
    JoinIfContended = 1,

    /// <summary>Takes the last place in the queue. An earlier place with the same ticket ends.</summary>
    Join = 2,

    /// <summary>Keeps this process's place for another second. It takes no new place if that one has ended.</summary>
    Renew = 3,

    /// <summary>
    /// The transaction is the write for which the process has queued. If it succeeds, the process leaves the queue of
    /// writers.
    /// </summary>
    Use = 4,

    /// <summary>As <see cref="Use"/>, and the process then takes the last place for its next write.</summary>
    UseAndRejoin = 5,

    /// <summary>Leaves the queue of processes that wait to write the keys, without a write.</summary>
    Leave = 6,
}
