namespace Loom.Bench.Wide;

/// <summary>
/// Some data, and the cases that use it. The callers' process runs the cases. The parent process only lists them, so a
/// suite must not connect to anything until it is called.
/// </summary>
internal abstract class Suite
{
    public abstract IEnumerable<Case> Cases { get; }

    /// <summary>Whether writes change what later calls find. All sides must then make exactly the same writes.</summary>
    public virtual bool HasState => false;

    /// <summary>Stores the data that a side starts with, unless another side of this process has stored it.</summary>
    public virtual Task LoadAsync(Side side) => Task.CompletedTask;

    /// <summary>Returns all rows that writes can change, in any order, if the suite <see cref="HasState"/>.</summary>
    public virtual Task<object?> ReadStateAsync(Side side) => Task.FromResult<object?>(null);

    /// <summary>Closes the connections and streams that its callers have opened.</summary>
    public virtual ValueTask CloseAsync() => ValueTask.CompletedTask;
}
