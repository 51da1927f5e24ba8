using System.CommandLine;
using System.Text;

namespace Loom.Server.Cli.Data;

/// <summary>The options of get, put and del. Names are etcdctl's, so that habits and scripts carry over.</summary>
internal static class KvOptions
{
    internal sealed class Get
    {
        private readonly RangeArguments range = new();
        private readonly Option<long> limit = new("--limit") { Description = "at most this many" };
        private readonly Option<long> revision = new("--rev") { Description = "at this revision" };
        private readonly Option<string?> sortBy = new("--sort-by")
        {
            Description = "CREATE, KEY, MODIFY, VALUE or VERSION",
        };
        private readonly Option<string?> order = new("--order") { Description = "ASCEND or DESCEND" };
        private readonly Option<bool> keysOnly = new("--keys-only") { Description = "without values" };
        private readonly Option<bool> countOnly = new("--count-only") { Description = "only the number of keys" };
        private readonly Option<string> consistency = new("--consistency")
        {
            DefaultValueFactory = _ => "l",
            Description = "l: linearizable; s: this member's state, perhaps stale",
        };
        private readonly DurationOption maxAge = new(
            "--max-age",
            "accept a result that is at most this old, such as 5s; the member then seldom asks the leader"
        );

        public void AddTo(Command command)
        {
            range.AddTo(command);
            command.AddOptions(limit, revision, sortBy, order, keysOnly, countOnly, consistency, maxAge);
        }

        public RangeQuery Query(ParseResult parsed) =>
            new(range.Read(parsed))
            {
                Limit = parsed.GetValue(limit),
                Revision = new Revision(parsed.GetValue(revision)),
                SortTarget = TargetOf(parsed.GetValue(sortBy)),
                SortOrder = OrderOf(parsed.GetValue(order)),
                KeysOnly = parsed.GetValue(keysOnly),
                CountOnly = parsed.GetValue(countOnly),
            };

        public ReadConsistency Consistency(ParseResult parsed) =>
            (maxAge.ReadIfGiven(parsed), parsed.GetValue(consistency)) switch
            {
                (not null, _) when parsed.GetResult(consistency) is { Implicit: false } => throw CommandException.Usage(
                    "--max-age and --consistency exclude each other",
                    "leave one out"
                ),
                ({ } age, _) => ReadConsistency.Bounded(age),
                (_, "l") => ReadConsistency.Linearizable,
                (_, "s") => ReadConsistency.Local,
                (_, var other) => throw CommandException.Usage(
                    $"--consistency is '{other}'",
                    "write l (linearizable) or s (serializable)"
                ),
            };

        private static SortTarget TargetOf(string? text) =>
            text?.ToUpperInvariant() switch
            {
                null or "" or "KEY" => SortTarget.Key,
                "CREATE" => SortTarget.Create,
                "MODIFY" or "MOD" => SortTarget.Mod,
                "VALUE" => SortTarget.Value,
                "VERSION" => SortTarget.Version,
                _ => throw CommandException.Usage(
                    $"--sort-by is '{text}'",
                    "write CREATE, KEY, MODIFY, VALUE or VERSION"
                ),
            };

        private static SortOrder OrderOf(string? text) =>
            text?.ToUpperInvariant() switch
            {
                null or "" => SortOrder.None,
                "ASCEND" => SortOrder.Ascend,
                "DESCEND" => SortOrder.Descend,
                _ => throw CommandException.Usage($"--order is '{text}'", "write ASCEND or DESCEND"),
            };
    }

    internal sealed class Put
    {
        private readonly Argument<string> key = new("key") { Description = "the key" };
        private readonly Argument<string?> value = new("value")
        {
            Arity = ArgumentArity.ZeroOrOne,
            Description = "the value; without it, or with -, standard input",
        };
        private readonly Option<string?> lease = new("--lease") { Description = "lease to attach, in hexadecimal" };
        private readonly Option<bool> previous = new("--prev-kv") { Description = "show the previous value" };
        private readonly Option<bool> ignoreValue = new("--ignore-value") { Description = "keep the value" };
        private readonly Option<bool> ignoreLease = new("--ignore-lease") { Description = "keep the lease" };

        public void AddTo(Command command)
        {
            command.Arguments.Add(key);
            command.Arguments.Add(value);
            command.AddOptions(lease, previous, ignoreValue, ignoreLease);
        }

        /// <summary>Returns the put that the command line describes.</summary>
        /// <param name="parsed">The parsed command line.</param>
        /// <param name="input">Reads the value from standard input, if the command line has none.</param>
        public PutOperation Operation(ParseResult parsed, Func<byte[]> input)
        {
            byte[] bytes =
                parsed.GetValue(value) is { } text and not "-" ? Encoding.UTF8.GetBytes(text)
                : parsed.GetValue(ignoreValue) ? []
                : input();
            return new PutOperation(Encoding.UTF8.GetBytes(parsed.GetValue(key)!), bytes)
            {
                Lease = new LeaseId(LeaseText.Parse(parsed.GetValue(lease))),
                IncludePrevious = parsed.GetValue(previous),
                KeepValue = parsed.GetValue(ignoreValue),
                KeepLease = parsed.GetValue(ignoreLease),
            };
        }
    }

    internal sealed class Delete
    {
        private readonly RangeArguments range = new("all keys that begin with KEY");
        private readonly Option<bool> previous = new("--prev-kv") { Description = "show what was deleted" };

        public void AddTo(Command command)
        {
            range.AddTo(command);
            command.AddOptions(previous);
        }

        /// <inheritdoc cref="RangeArguments.Words"/>
        public string Words(ParseResult parsed) => range.Words(parsed);

        public DeleteOperation Operation(ParseResult parsed) =>
            new(range.Read(parsed)) { IncludePrevious = parsed.GetValue(previous) };
    }
}
