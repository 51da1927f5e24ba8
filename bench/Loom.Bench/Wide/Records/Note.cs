namespace Loom.Bench.Wide.Records;

/// <summary>A small and flat record.</summary>
internal sealed class Note : Item;
