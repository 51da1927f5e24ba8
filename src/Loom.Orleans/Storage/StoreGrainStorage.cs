using System.Text;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using static Loom.LowLevel.Conditions;

namespace Loom.Orleans.Storage;

/// <summary>
/// Stores each state of a grain as the value of the key PREFIX/TYPE/KEY/STATE. A write succeeds only if the key still
/// has the revision that the grain has read, so a second activation of a grain cannot overwrite the work of the first.
/// </summary>
internal sealed class StoreGrainStorage(
    ILoomStore store,
    string prefix,
    IGrainStorageSerializer serializer,
    IActivatorProvider activators
) : IGrainStorage
{
    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    // These methods have no ConfigureAwait(false). They change the grain's state, so they continue on its scheduler.
    public async Task ReadStateAsync<T>(
        string stateName,
        GrainId grainId,
        IGrainState<T> grainState,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();

        // The read is linearizable, because the grain may have written on another silo a moment ago.
        if (
            await store.GetAsync(KeyOf(stateName, grainId), ReadConsistency.Linearizable, cancellationToken)
            is not { } pair
        )
        {
            Reset(grainState);
            return;
        }

        grainState.State = serializer.Deserialize<T>(new BinaryData(pair.Value.ToArray()))!;
        grainState.ETag = OrleansKeys.TagOf(pair.ModRevision.Number);
        grainState.RecordExists = true;
    }

    public async Task WriteStateAsync<T>(
        string stateName,
        GrainId grainId,
        IGrainState<T> grainState,
        CancellationToken cancellationToken
    )
    {
        byte[] key = KeyOf(stateName, grainId);
        PutOperation put = new(key, serializer.Serialize(grainState.State).ToMemory());
        Revision written = await ChangeAsync(key, grainState.ETag, put, cancellationToken);
        grainState.ETag = OrleansKeys.TagOf(written.Number);
        grainState.RecordExists = true;
    }

    public async Task ClearStateAsync<T>(
        string stateName,
        GrainId grainId,
        IGrainState<T> grainState,
        CancellationToken cancellationToken
    )
    {
        byte[] key = KeyOf(stateName, grainId);
        await ChangeAsync(key, grainState.ETag, new DeleteOperation(KeyRange.Single(key)), cancellationToken);
        Reset(grainState);
    }

    private async Task<Revision> ChangeAsync(
        byte[] key,
        string? tag,
        Operation change,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        TransactionResult result = await store.TransactAsync(
            t =>
                t.When(ModRevision(key) == OrleansKeys.RevisionOf(tag))
                    .Add(change)
                    .Otherwise()
                    .AddRead(new RangeQuery(KeyRange.Single(key)) { KeysOnly = true }),
            cancellationToken
        );
        if (result.Succeeded)
        {
            return result.Revision;
        }

        string stored = result.Results switch
        {
            [RangeResult { KeyValues: [KeyValue pair] }] => OrleansKeys.TagOf(pair.ModRevision.Number),
            [] => "unknown",
            _ => "none",
        };
        throw new InconsistentStateException(
            $"The state {Encoding.UTF8.GetString(key)} has changed since this grain read it. Nothing was written. Read the state again.",
            stored,
            tag ?? "none"
        );
    }

    private void Reset<T>(IGrainState<T> grainState)
    {
        grainState.State = activators.GetActivator<T>().Create();
        grainState.ETag = null;
        grainState.RecordExists = false;
    }

    private byte[] KeyOf(string stateName, GrainId grainId) =>
        Encoding.UTF8.GetBytes(
            $"{prefix}{OrleansKeys.Escape(grainId.Type.AsSpan())}/{OrleansKeys.Escape(grainId.Key.AsSpan())}/{OrleansKeys.Escape(stateName)}"
        );
}
