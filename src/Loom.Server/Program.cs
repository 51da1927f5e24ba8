using Loom.Server.Cli;
using Loom.Server.Cli.Shell;
using Loom.Server.Hosting;

namespace Loom.Server;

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
            // Certificates are made to be given to others; their keys have a mode of their own.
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
