using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

internal sealed record PutOutput(long Revision, PairOutput? Previous) : IJsonOutput;

internal sealed record DeleteOutput(long Revision, long Deleted, IEnumerable<PairOutput>? Previous) : IJsonOutput;

internal sealed record RangeOutput(long Revision, long Count, bool More) : IJsonOutput;

internal sealed record CountOutput(long Count) : IJsonOutput;
