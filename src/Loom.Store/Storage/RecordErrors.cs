using Loom.Store.Model;

namespace Loom.Store.Storage;

/// <summary>
/// The first failure of a device or of FASTER ends the replica: FASTER only logs such errors, never repeats a failed
/// page, and would serve what is not there.
/// From the first report on every call of the store throws it.
/// </summary>
internal sealed class RecordErrors(Action<Exception>? onError)
{
    private Exception? first;
    private volatile bool closed;

    public bool Any => Volatile.Read(ref first) is not null;

    public void Report(Exception exception)
    {
        if (Interlocked.CompareExchange(ref first, exception, null) is null && !closed)
        {
            onError?.Invoke(exception);
        }
    }

    /// <summary>The store closes. What fails from here on fails because of that, and raises no alarm.</summary>
    public void Close() => closed = true;

    /// <summary>For a read: it throws also when the store is closed.</summary>
    public void ThrowIfEnded()
    {
        if (closed)
        {
            throw Refusals.Closed();
        }

        ThrowIfAny();
    }

    public void ThrowIfAny()
    {
        if (Volatile.Read(ref first) is { } exception)
        {
            throw closed
                ? Refusals.Closed()
                : new LoomException(
                    LoomErrorCode.MemberFailed,
                    $"The record store of this replica failed and serves nothing more: {exception.Message}",
                    WriteOutcome.Unknown,
                    exception
                );
        }
    }
}
