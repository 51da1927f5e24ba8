using System.CommandLine;
using Google.Protobuf;

namespace Loom.Server.Cli.Data;

/// <summary>A key, a prefix or a range.</summary>
internal sealed class RangeArguments(string prefixHelp = "all keys that begin with KEY ('' = all)")
{
    private readonly Argument<string> first = new("key") { Description = "the key, or the first key of a range" };
    private readonly Argument<string?> behind = new("end")
    {
        Arity = ArgumentArity.ZeroOrOne,
        Description = "end of the range, not included",
    };
    private readonly Option<bool> prefix = new("--prefix") { Description = prefixHelp };
    private readonly Option<bool> fromKey = new("--from-key") { Description = "all keys from KEY on" };

    public void AddTo(Command command)
    {
        command.Arguments.Add(first);
        command.Arguments.Add(behind);
        command.AddOptions(prefix, fromKey);
    }

    public (ByteString Key, ByteString End) Read(ParseResult parsed) =>
        Read(parsed, parsed.GetValue(first)!, parsed.GetValue(behind));

    /// <summary>For a command that has to sort its arguments itself.</summary>
    public (ByteString Key, ByteString End) Read(ParseResult parsed, string key, string? end) =>
        KvOptions.Range(key, end, parsed.GetValue(prefix), parsed.GetValue(fromKey));
}
