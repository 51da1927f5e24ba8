namespace Loom.Core.Model;

/// <summary>
/// What a transaction does to stored work, which decides how much of the quota it may fill (<see cref="Backlog"/>). A
/// later member is refused sooner. The values are stored in the log.
/// </summary>
internal enum BacklogRole
{
    /// <summary>The transaction has the strictest role of those that are nested in it, if there are any.</summary>
    None = 0,

    /// <summary>
    /// A worker's write. It may use the whole quota, even to add work, because the worker could not finish its item if
    /// that write were refused.
    /// </summary>
    Worker = 1,

    /// <summary>It adds to work that has started, as a further step of a job does, and must leave a tenth free.</summary>
    Growth = 2,

    /// <summary>It adds work, as an enqueue does, and must leave a fifth free.</summary>
    NewWork = 3,
}
