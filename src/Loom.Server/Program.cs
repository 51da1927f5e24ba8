using Loom.Server.Cli;
using Loom.Server.Cli.Shell;
using Loom.Server.Hosting;

namespace Loom.Server;

/// <summary>
/// The entry point of <c>loom</c>. It runs a node for <c>loom serve</c>, and passes other commands to
/// <see cref="LoomCommandLine"/>.
/// </summary>
internal static class Program
{
    public static async Task<int> Main(string[] args)
    {
        args = LoomCommandLine.WithHelpLast(args);
        CommandContext context = CommandContext.FromProcess();
        if (args is [OrphanGuard.Verb, string mark])
        {
            return OrphanGuard.Run(mark, context.Input);
        }

        try
        {
            // Files are private to this user, except those of loom certs: certificates are made to be handed to others,
            // and their keys get a private mode anyway.
            if (args is not ["certs", ..])
            {
                PrivateFiles.FromNowOn();
            }

            return args is ["serve", ..]
                ? await ServeCommand.RunAsync(
                    args[1..],
                    context.Environment,
                    context.Output,
                    JournalWriter.IfRead(context.Error, context.Environment),
                    StoreOpening.OpenAsync,
                    CancellationToken.None
                )
                : await LoomCommandLine.RunAsync(args, context, [DemoCommand.Create(context)], CancellationToken.None);
        }
        finally
        {
            await context.Output.FlushAsync();
        }
    }
}
