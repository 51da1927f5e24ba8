using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

/// <summary>The JSON output of <c>loom put</c>.</summary>
internal sealed record PutOutput(long Revision, PairOutput? Previous) : IJsonOutput;

/// <summary>The JSON output of <c>loom del</c>.</summary>
internal sealed record DeleteOutput(long Revision, long Deleted, IEnumerable<PairOutput>? Previous) : IJsonOutput;

/// <summary>The fields that stand beside the keys in the JSON output of <c>loom get</c>.</summary>
internal sealed record RangeOutput(long Revision, long Count, bool More) : IJsonOutput;

/// <summary>An output that is only a count, as from <c>loom get --count-only -o jsonl</c>.</summary>
internal sealed record CountOutput(long Count) : IJsonOutput;
