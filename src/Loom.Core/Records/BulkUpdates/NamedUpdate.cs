using System.Diagnostics;
using Loom.Core.Model;
using static Loom.LowLevel.Conditions;

namespace Loom.Core.Records;

/// <summary>Reads and writes the stored state of an update with a name, for one call of <c>UpdateInStepsAsync</c>.</summary>
/// <remarks>
/// <para>A step commits only if the stored state is still the one from which it has started, and it replaces that state.
/// So of all steps from one position exactly one is applied, whichever server sends them and however late they arrive.</para>
/// <para>That needs no lock. A caller whose step has lost waits for as long as the state keeps changing, and tries again
/// once it stands still. The timing only saves work: a wrong guess costs one step that is not applied.</para>
/// </remarks>
internal sealed class NamedUpdate
{
    private const int MaxErrorLength = 1000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>How long the state must stand still before a waiting caller takes over.</summary>
    private static readonly TimeSpan TakeOverAfter = TimeSpan.FromSeconds(3);

    private readonly Writer writer;
    private readonly byte[] key;
    private readonly string query;

    // The stored bytes that this call has last read or written.
    private ReadOnlyMemory<byte> known;

    public NamedUpdate(Writer writer, MapKeys map, string name, string query)
    {
        if (!IndexDefinition.IsName(name))
        {
            throw UpdateErrors.BadName(name);
        }

        this.writer = writer;
        this.query = query;
        key = map.Update(name);
        Name = name;
    }

    public string Name { get; }

    /// <summary>The condition that the stored state is the one that this call knows.</summary>
    public Compare IsUnchanged => known.IsEmpty ? Missing(key) : Value(key) == known;

    /// <summary>Reads the stored state. An update that has not started gets a new one.</summary>
    /// <exception cref="InvalidOperationException">The name belongs to another query, or its state was deleted or
    /// overwritten.</exception>
    public async Task<UpdateState> ReadAsync(CancellationToken ct)
    {
        KeyValue? stored = await writer.Store.GetAsync(key, ReadConsistency.Linearizable, ct).ConfigureAwait(false);

        // To start again would change the first records twice.
        if (stored is null && !known.IsEmpty)
        {
            throw UpdateErrors.Forgotten(KeyText.Of(key));
        }

        known = stored?.Value ?? default;
        return (stored is null ? new(query) : UpdateState.Read(stored.Value)) switch
        {
            null => throw UpdateErrors.Overwritten(KeyText.Of(key)),
            { Position: null, IsDone: false } unstarted => unstarted with { Query = query },
            { } started when started.Query == query => started,
            _ => throw UpdateErrors.OtherQuery(KeyText.Of(key)),
        };
    }

    /// <summary>Waits while another caller runs the update: until it is done, has failed, or stands still.</summary>
    /// <param name="report">Gets each new state.</param>
    /// <param name="ct">Stops the waiting.</param>
    public async Task WaitForOtherAsync(Action<UpdateState> report, CancellationToken ct)
    {
        long changedAt = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(changedAt) < TakeOverAfter)
        {
            ReadOnlyMemory<byte> before = known;
            UpdateState state = await ReadAsync(ct).ConfigureAwait(false);
            if (state.IsDone || state.Error is not null)
            {
                return;
            }

            if (!before.Span.SequenceEqual(known.Span))
            {
                changedAt = Stopwatch.GetTimestamp();
                report(state);
            }

            await Task.Delay(PollInterval, ct).ConfigureAwait(false);
        }
    }

    /// <summary>Returns whether the stored state is the one that this call knows. The commit then requires that too.</summary>
    public async ValueTask<bool> IsUnchangedAsync(LoomTransaction t)
    {
        KeyValue? stored = await t.GetAsync(key).ConfigureAwait(false);
        return known.Span.SequenceEqual((stored?.Value ?? default).Span);
    }

    /// <summary>Adds the state after a step to its transaction.</summary>
    public void Put(LoomTransaction t, UpdateState next) => t.Add(PutOf(next));

    /// <summary>Returns the write that stores a state.</summary>
    public PutOperation PutOf(UpdateState next) => new(key, next.Write());

    /// <summary>Notes that the transaction with this state was applied.</summary>
    public void NoteCommitted(UpdateState state) => known = state.Write();

    /// <summary>Stores an error for operators to see, unless another caller has gone on meanwhile.</summary>
    /// <param name="total">The value for <see cref="UpdateState.Total"/>, if nothing is stored yet.</param>
    /// <param name="error">The text of the error.</param>
    /// <param name="ct">Stops the waiting.</param>
    public async Task NoteErrorAsync(long total, string error, CancellationToken ct)
    {
        // The position must stay as it is stored, so the note starts from the very bytes that its condition names.
        UpdateState? stored = known.IsEmpty ? new(query) { Total = total } : UpdateState.Read(known);
        if (stored is not { IsDone: false })
        {
            return;
        }

        UpdateState failed = stored with
        {
            SavedAt = writer.Store.Time.GetUtcNow(),
            Error = error.Length > MaxErrorLength ? error[..MaxErrorLength] + "…" : error,
        };
        Transaction note = new([IsUnchanged], [PutOf(failed)], []);
        try
        {
            await writer.Keys.TransactAsync(note, null, ct).ConfigureAwait(false);
        }
        catch (Exception refusal) when (refusal is LoomException or ObjectDisposedException)
        {
            // What has stopped the update, such as a full store, may stop this write too. The caller gets the first error.
        }
    }
}
