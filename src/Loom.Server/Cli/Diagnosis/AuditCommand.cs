using System.CommandLine;
using Google.Protobuf;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>Defines <c>loom audit</c>, which shows who changed what, with one line for each change.</summary>
internal static class AuditCommand
{
    public static Command Create(CommandLineOptions common, CommandContext context)
    {
        Option<bool> follow = new("--follow", "-f") { Description = "wait for more changes at the end" };
        Command command = new("audit", "Show who changed what; -o jsonl writes lines for a log shipper");
        command.Add(follow);
        Option<string?> since = command.Option<string?>("--since", SinceOption.Help, helpName: "time");
        Option<string?> after = command.Option<string?>(
            "--after",
            "begin behind the record with this cursor; empty: at the start",
            helpName: "cursor"
        );
        Option<string?> by = command.Option<string?>(
            "--by",
            "only the changes that this user made (--user says who asks)",
            helpName: "user"
        );
        Option<string?> prefix = command.Option<string?>("--prefix", "only keys that begin with it", helpName: "text");
        Option<bool> local = command.Flag("--local", "read what the member has, without a quorum");
        return common.SetAction(command, (parsed, session) => RunAsync(
                session,
                context.Output,
                new ReadAuditRequest
                {
                    After = parsed.GetValue(after) ?? "",
                    SinceMicros = parsed.GetValue(since) is { } time ? SinceOption.Parse(time) : 0,
                    User = parsed.GetValue(by) ?? "",
                    Prefix = parsed.GetValue(prefix) ?? "",
                    Follow = parsed.GetValue(follow),
                    Local = parsed.GetValue(local),
                }
            ));
    }

    private static async Task<int> RunAsync(CommandSession session, TextWriter output, ReadAuditRequest request)
    {
        using ResponseStream<ReadAuditResponse> stream = await session.Client.StreamAsync(
            (invoker, options) => new Audit.AuditClient(invoker).Read(request, options)
        );
        while (!session.Context.IsOutputClosed() && await stream.NextAsync() is { } response)
        {
            foreach (AuditEntry record in response.Records)
            {
                session.Data.LineOrJson(Line(record), new AuditOutput(record));
            }

            await output.FlushAsync(CancellationToken.None);
        }

        return ExitCode.Ok;
    }

    private static string Line(AuditEntry record)
    {
        // A user may be named "cluster", so a user's name always gets a prefix.
        string who = record.User.Length > 0 ? "user:" + Printable(record.User) : record.Actor;
        string what = string.Join(
            ' ',
            [
                .. record.Details.Select(detail => $"{detail.Name}={Printable(detail.Text)}"),
                .. record.Written.Select(key => "+" + DataWriter.Printable(key.Memory)),
                .. record.Deleted.Select(key => "-" + DataWriter.Printable(key.Memory)),
            ]
        );
        return $"{SinceOption.Text(record.TimeMicros)}\t{record.Revision}\t{who}\t{record.Operation}\t{what}";
    }

    private static string Printable(string text) => DataWriter.Printable(ByteString.CopyFromUtf8(text).Memory);
}
