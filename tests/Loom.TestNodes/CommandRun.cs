using System.Diagnostics;
using Loom.Server.Cli;
using Loom.TestSupport;

namespace Loom.TestNodes;

/// <summary>
/// One run of a client command in this process, or of the published program where one is tested
/// (<see cref="NodeProgram"/>): where no terminal is, without input and environment.
/// </summary>
internal sealed record CommandRun(int Code, string Output, string Error)
{
    public static Task<CommandRun> OfAsync(params string[] arguments) =>
        OfAsync(new Dictionary<string, string>(), arguments);

    public static async Task<CommandRun> OfAsync(Dictionary<string, string> environment, params string[] arguments)
    {
        if (NodeProgram.Published is not null)
        {
            return await EndAsync(Start(environment, arguments));
        }

        StringWriter output = new(),
            error = new();
        CommandContext context = new()
        {
            Input = Stream.Null,
            Output = output,
            Error = error,
            Environment = environment,
            IsInputRedirected = true,
        };
        int code = await LoomCommandLine.RunAsync(arguments, context, [], CancellationToken.None);
        return new CommandRun(code, output.ToString(), error.ToString());
    }

    /// <summary>In a process of its own, which may be killed.</summary>
    public static Process Start(params string[] arguments) => Start(new Dictionary<string, string>(), arguments);

    private static Process Start(Dictionary<string, string> environment, string[] arguments)
    {
        ProcessStartInfo start = NodeProgram.StartInfo(
            NodeProgram.Command(NodeProgram.Today, arguments),
            environment: environment
        );
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        return Process.Start(start)!;
    }

    private static async Task<CommandRun> EndAsync(Process process)
    {
        using (process)
        {
            process.StandardInput.Close();
            Task<string> error = process.StandardError.ReadToEndAsync();
            string output = await process.StandardOutput.ReadToEndAsync();
            await process.WaitForExitAsync();
            return new CommandRun(process.ExitCode, output, await error);
        }
    }
}
