using System.CommandLine;
using Google.Protobuf;
using Loom.Server.Cli.Keys;

namespace Loom.Server.Cli.Following;

/// <summary>A key, a prefix or a range, written as for <c>loom get</c>.</summary>
internal sealed class RangeArguments
{
    private readonly KvOptions.Get get = new();

    public void AddTo(Command command)
    {
        command.Arguments.Add(get.Key);
        command.Arguments.Add(get.End);
        command.Options.Add(get.Prefix);
        command.Options.Add(get.FromKey);
    }

    public (ByteString Key, ByteString End) Read(ParseResult parsed) =>
        Read(parsed, parsed.GetValue(get.Key)!, parsed.GetValue(get.End));

    /// <summary>For a command that has to sort its arguments itself.</summary>
    public (ByteString Key, ByteString End) Read(ParseResult parsed, string key, string? end) =>
        KvOptions.Range(key, end, parsed.GetValue(get.Prefix), parsed.GetValue(get.FromKey));
}
