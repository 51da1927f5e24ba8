using System.CommandLine;
using System.Text;
using Loom.Platform;

namespace Loom.Server.Cli.Data;

/// <summary>The arguments and flags with which a command names a key, a prefix or a range.</summary>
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

    public KeyRange Read(ParseResult parsed) => Read(parsed, parsed.GetValue(first)!, parsed.GetValue(behind));

    /// <summary>Returns the key and the end as the user wrote them. The end is null if it was left out.</summary>
    public (string First, string? Second) Arguments(ParseResult parsed) =>
        (parsed.GetValue(first)!, parsed.GetValue(behind));

    /// <summary>Returns whether <c>--prefix</c> or <c>--from-key</c> extends the key to a range.</summary>
    public bool IsOpen(ParseResult parsed) => parsed.GetValue(prefix) || parsed.GetValue(fromKey);

    /// <summary>Returns the range as a user would write it in a shell, with quotes where they are needed.</summary>
    public string Words(ParseResult parsed)
    {
        string rest =
            parsed.GetValue(behind) is { } end ? " " + ShellWord.Of(end)
            : parsed.GetValue(prefix) ? " --prefix"
            : parsed.GetValue(fromKey) ? " --from-key"
            : "";
        return ShellWord.Of(parsed.GetValue(first)!) + rest;
    }

    /// <summary>
    /// Returns the range that a key and an optional end describe together with <c>--prefix</c> and <c>--from-key</c>.
    /// It is for a command that has picked the key and the end out of its arguments itself.
    /// </summary>
    public KeyRange Read(ParseResult parsed, string key, string? end) =>
        Of(key, end, parsed.GetValue(prefix), parsed.GetValue(fromKey));

    public static KeyRange Of(string key, string? end, bool isPrefix, bool isFromKey)
    {
        byte[] start = Encoding.UTF8.GetBytes(key);
        return (end, isPrefix, isFromKey) switch
        {
            (null, false, false) => KeyRange.Single(start),
            (not null, false, false) => new KeyRange(start, Encoding.UTF8.GetBytes(end)),
            (null, true, false) => KeyRange.Prefix(start),
            (null, false, true) => start.Length == 0 ? KeyRange.All : KeyRange.From(start),
            _ => throw CommandException.Usage(
                "an end, --prefix and --from-key exclude each other",
                "leave all but one out"
            ),
        };
    }
}
