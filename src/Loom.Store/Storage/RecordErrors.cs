using Loom.Core.Model;

namespace Loom.Store.Storage;

/// <summary>
/// Remembers the first failure of the disk or of FASTER, after which every call of the record store throws and the
/// replica ends. FASTER itself only logs such errors and never retries a failed page, so it would serve data that is
/// not on the disk.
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

    /// <summary>
    /// Notes that the store is closing. Later failures are caused by that, so they are not passed to the error
    /// callback.
    /// </summary>
    public void Close() => closed = true;

    /// <summary>Throws if the store has failed or is closed. Reads call it.</summary>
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
