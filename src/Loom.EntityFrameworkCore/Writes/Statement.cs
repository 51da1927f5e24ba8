namespace Loom.EntityFrameworkCore.Writes;

/// <summary>One <c>SaveChanges</c>, <c>ExecuteUpdate</c> or <c>ExecuteDelete</c>. It may run several times, on newer rows each time.</summary>
internal abstract class Statement
{
    /// <summary>
    /// Whether it searches for its rows. No condition protects that search, so it must start at a revision that has all
    /// acknowledged writes.
    /// </summary>
    public virtual bool Searches => false;

    /// <summary>Makes its changes in a workspace, and has no other effect.</summary>
    /// <returns>The number of rows that it has changed, without cascades.</returns>
    public abstract int Run(Workspace workspace);

    /// <summary>
    /// Makes later runs test only the rows that the last run has found, as PostgreSQL does after it has waited for a
    /// lock. Otherwise each run might find and wait for new ones.
    /// </summary>
    public virtual void KeepRows() { }
}

/// <summary>A statement that is one function.</summary>
internal sealed class SimpleStatement(Func<Workspace, int> run) : Statement
{
    public override int Run(Workspace workspace) => run(workspace);
}

/// <summary>A row of <c>SaveChanges</c> is gone, or its concurrency token has changed.</summary>
/// <param name="position">The place of that row among the statement's rows.</param>
internal sealed class StaleRowException(int position) : Exception
{
    public int Position => position;
}
