using System.CommandLine;
using System.Globalization;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary><c>loom put</c>, <c>get</c>, <c>del</c>.</summary>
internal static class KvCommands
{
    public static Command Put(CommandLineOptions common)
    {
        KvOptions.Put options = new();
        Command command = new("put", "Put a value");
        options.AddTo(command);
        return common.SetAction(command, async (parsed, session) =>
        {
            PutRequest request = options.Request(parsed, () => session.ReadInput());
            PutResponse response = await session.Client.WriteAsync(
                (invoker, call) => new KV.KVClient(invoker).PutAsync(request, call)
            );
            if (session.Data.IsJson)
            {
                session.Data.Json(new PutOutput(response.Header.Revision, PairOutput.OrNull(response.PrevKv)));
            }
            else
            {
                session.Data.Line($"OK\t{response.Header.Revision}");
                WritePairs(session.Data, response.PrevKv is { } previous ? [previous] : []);
            }

            return ExitCode.Ok;
        });
    }

    public static Command Get(CommandLineOptions common)
    {
        KvOptions.Get options = new();
        Option<bool> valueOnly = new("--value-only")
        {
            Description = "only the value's bytes",
            Aliases = { "--print-value-only" },
        };
        DurationOption maxAge = new(
            "--max-age",
            "accept a result that is at most this old, such as 5s; the member then seldom asks the leader"
        );
        Command command = new("get", "Get a key or a range; exit code 3 when a single key does not exist");
        options.AddTo(command);
        command.AddOptions(maxAge, valueOnly);
        return common.SetAction(command, async (parsed, session) =>
        {
            RangeRequest request = options.Request(parsed);
            TimeSpan? age = maxAge.ReadIfGiven(parsed);
            if (age is not null && parsed.GetResult(options.Consistency) is { Implicit: false })
            {
                throw CommandException.Usage("--max-age and --consistency exclude each other", "leave one out");
            }

            RangeResponse response = await session.Client.RangeAsync(request, age);
            WriteRange(session.Data, request, response, parsed.GetValue(valueOnly));
            if (request.RangeEnd.IsEmpty && response.Count == 0 && !request.CountOnly)
            {
                session.Note($"not found: {DataWriter.Printable(request.Key)}");
                return ExitCode.NotFound;
            }

            return ExitCode.Ok;
        });
    }

    public static Command Delete(CommandLineOptions common)
    {
        KvOptions.Delete options = new();
        Command command = new("del", "Delete a key or a range; shows how many keys were deleted");
        options.AddTo(command);
        return common.SetAction(command, async (parsed, session) =>
        {
            DeleteRangeRequest request = options.Request(parsed);
            DeleteRangeResponse response = await session.Client.WriteAsync(
                (invoker, call) => new KV.KVClient(invoker).DeleteRangeAsync(request, call)
            );
            if (session.Data.IsJson)
            {
                session.Data.Json(
                    new DeleteOutput(
                        response.Header.Revision,
                        response.Deleted,
                        request.PrevKv ? response.PrevKvs.Select(pair => PairOutput.Of(pair)) : null
                    )
                );
            }
            else
            {
                session.Data.Line(response.Deleted.ToString(CultureInfo.InvariantCulture));
                WritePairs(session.Data, response.PrevKvs);
            }

            return ExitCode.Ok;
        });
    }

    internal static void WriteRange(DataWriter data, RangeRequest request, RangeResponse response, bool valueOnly)
    {
        if (valueOnly)
        {
            foreach (KeyValue pair in response.Kvs)
            {
                data.Raw(pair.Value);
            }
        }
        else if (data.Mode == OutputMode.JsonLines && request.CountOnly)
        {
            data.Json(new CountOutput(response.Count));
        }
        else if (data.IsJson)
        {
            data.JsonList(response.Kvs.Select(pair => PairOutput.Of(pair, request.KeysOnly)), pairs => new RangeOutput(
                response.Header.Revision,
                response.Count,
                response.More,
                pairs
            ));
        }
        else if (request.CountOnly)
        {
            data.Line(response.Count.ToString(CultureInfo.InvariantCulture));
        }
        else if (request.KeysOnly && data.Mode == OutputMode.Plain)
        {
            foreach (KeyValue pair in response.Kvs)
            {
                data.Line(DataWriter.Printable(pair.Key));
            }
        }
        else if (data.Mode == OutputMode.Plain)
        {
            WritePairs(data, response.Kvs);
        }
        else if (response.Kvs.Count > 0)
        {
            data.Table(
                ["KEY", "VALUE", "VERSION", "CREATED", "MODIFIED"],
                [
                    .. response.Kvs.Select(p =>
                        (IReadOnlyList<string>)
                            [
                                DataWriter.Printable(p.Key),
                                DataWriter.Printable(p.Value),
                                Text(p.Version),
                                Text(p.CreateRevision),
                                Text(p.ModRevision),
                            ]
                    ),
                ]
            );
        }
    }

    private static void WritePairs(DataWriter data, IEnumerable<KeyValue> pairs)
    {
        foreach (KeyValue pair in pairs)
        {
            data.Line($"{DataWriter.Printable(pair.Key)}\t{DataWriter.Printable(pair.Value)}");
        }
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
