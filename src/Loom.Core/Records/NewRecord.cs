namespace Loom.Store.Records;

/// <summary>The value that a write gives a record of a map.</summary>
/// <param name="Bytes">As it is stored.</param>
/// <param name="Entries">The keys of its entries, for each index of the map.</param>
internal sealed record NewRecord(byte[] Bytes, string[][] Entries);
