namespace Loom.Jobs;

/// <summary>A job with its journal, as <c>ExportJournalAsync</c> writes it. All values are as the store keeps them.</summary>
internal sealed record ExportedJob(string Queue, string Id, byte[] Record, byte[] Payload, ExportedEntry[] Entries);

/// <summary>One entry of an exported journal. That of a child includes the child's outcome.</summary>
internal sealed record ExportedEntry(string Key, byte[] Value);
