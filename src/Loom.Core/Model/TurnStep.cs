namespace Loom.Store.Model;

/// <summary>
/// What a transaction does with a place in the queue of turns (rule X5). The values are stored in the log.
/// </summary>
internal enum TurnStep
{
    /// <summary>
    /// Joins the queue only if another process waits there for one of the keys. Otherwise it costs no log entry.
    /// </summary>
    JoinIfContended = 1,

    /// <summary>Joins the queue, or keeps the place for another second.</summary>
    Join = 2,

    /// <summary>The transaction is what the turn was for. If it succeeds, the turn ends.</summary>
    Use = 3,

    /// <summary>Gives the place up.</summary>
    Leave = 4,
}
