using System.CommandLine;
using Google.Protobuf;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Diagnosis;

/// <summary><c>loom audit</c>: who changed what, one line for each change.</summary>
internal static class AuditCommand
{
    public static Command Create(CommandLineOptions common, CommandContext context)
    {
        Option<bool> follow = new("--follow", "-f") { Description = "wait for more changes at the end" };
        Option<string?> since = new("--since") { HelpName = "time", Description = SinceOption.Help };
        Option<string?> after = new("--after")
        {
            HelpName = "cursor",
            Description = "begin behind the record with this cursor; empty: at the start",
        };
        Option<string?> by = new("--by")
        {
            HelpName = "user",
            Description = "only the changes that this user made (--user says who asks)",
        };
        Option<string?> prefix = new("--prefix") { HelpName = "text", Description = "only keys that begin with it" };
        Option<bool> local = new("--local") { Description = "read what the member has, without a quorum" };
        Command command = new("audit", "Show who changed what; -o jsonl writes lines for a log shipper")
        {
            follow,
            since,
            after,
            by,
            prefix,
            local,
        };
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
                session.Data.LineOrJson(Line(record), AuditOutput.Of(record));
            }

            await output.FlushAsync(CancellationToken.None);
        }

        return ExitCode.Ok;
    }

    private static string Line(AuditEntry record)
    {
        // A user may be called "cluster", so the name of a user never stands alone.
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
