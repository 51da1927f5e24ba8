namespace Loom.Core.Locks;

/// <summary>
/// Remembers which locks the calling code and its callers have taken, so that code which waits for its own lock gets an
/// error and does not hang.
/// </summary>
internal static class OwnLocks
{
    /// <summary>How many locks are remembered for one flow of calls. Beyond that, the oldest is forgotten.</summary>
    private const int MaxLocks = 32;

    private static readonly AsyncLocal<Acquisition[]?> OfFlow = new();

    /// <summary>
    /// Notes that the calling code is taking a lock. No async method may lie between the application and this call,
    /// because the note would end when that method returns.
    /// </summary>
    public static void Note(ILoomStore store, string name, Task<LockHandle?> acquiring)
    {
        IEnumerable<Acquisition> open = (OfFlow.Value ?? []).Where(one =>
            !one.Task.IsCompleted || one.Held is not null
        );
        OfFlow.Value = [.. open.TakeLast(MaxLocks - 1), new(store.Shared, name, acquiring)];
    }

    /// <summary>Returns the handle with which the calling code or one of its callers holds a lock, or null.</summary>
    public static LockHandle? Find(ILoomStore store, string name) =>
        OfFlow
            .Value?.FirstOrDefault(one => one.Store == store.Shared && one.Name == name && one.Held is not null)
            ?.Held;

    private sealed record Acquisition(object Store, string Name, Task<LockHandle?> Task)
    {
#pragma warning disable RS0030 // It has completed.
        public LockHandle? Held => Task.IsCompletedSuccessfully && Task.Result is { IsHeld: true } hold ? hold : null;
#pragma warning restore RS0030
    }
}
