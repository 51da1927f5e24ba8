using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>The value that a write gives a record of a map.</summary>
/// <param name="Bytes">What the map's serializer has written.</param>
/// <param name="Indexed">Its values in each index of the map.</param>
/// <param name="Basis">The revision of the record that the caller has made it from (<see cref="Updates.Continues"/>).</param>
internal sealed record NewRecord(byte[] Bytes, IndexValues[] Indexed, long Basis);
