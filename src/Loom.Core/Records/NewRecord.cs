using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>The new value of a record in a map, serialized and ready to be written.</summary>
/// <param name="Bytes">What the map's serializer has written.</param>
/// <param name="Indexed">Its values in each index of the map, or none if only the store computes them.</param>
/// <param name="Basis">The revision of the stored record from which the caller has derived this value, or 0 if the
/// write is no update (<see cref="Updates.Continues"/>).</param>
internal sealed record NewRecord(byte[] Bytes, IndexValues[] Indexed, long Basis)
{
    /// <summary>The state from which the record must not have changed, or null for none (<see cref="RecordOrigins"/>).</summary>
    public RecordOrigin? Origin { get; init; }
}
