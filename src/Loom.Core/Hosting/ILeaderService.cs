namespace Loom;

/// <summary>
/// Work that one process of the fleet does at a time (<see cref="LoomBuilder.AddLeaderService{T}"/>). Each term as the
/// leader gets a new instance in a scope of its own, which is disposed of afterwards if it is disposable.
/// </summary>
public interface ILeaderService
{
    /// <summary>
    /// Does the work while this process is the leader. Return soon after <paramref name="cancellationToken"/> is
    /// cancelled, which means that leadership is lost or the host stops.
    /// </summary>
    /// <remarks>
    /// <para>Write through <see cref="LockHandle.Fenced"/>, so that the writes of a former leader are refused even if
    /// it does not know of its loss yet.</para>
    /// <para>Returning or throwing ends the term, and another process leads next. This process does not stand for
    /// election again before the method has returned, and then only after a pause that grows while it keeps
    /// failing.</para>
    /// </remarks>
    /// <param name="lead">The handle of the leadership, with its fencing token.</param>
    /// <param name="cancellationToken">Cancelled when the work must end.</param>
    Task RunAsync(LockHandle lead, CancellationToken cancellationToken);
}
