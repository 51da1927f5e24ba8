using System.Collections;
using System.Diagnostics;
using Loom.Server.Cli;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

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
        string[] command = NodeProgram.Command(NodeProgram.Today, arguments);
        ProcessStartInfo start = new(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (DictionaryEntry variable in Environment.GetEnvironmentVariables())
        {
            string name = (string)variable.Key;
            if (name.StartsWith("LOOM_", StringComparison.Ordinal) || name.StartsWith("ETCD", StringComparison.Ordinal))
            {
                start.Environment.Remove(name);
            }
        }

        // The contexts of the person who runs the tests stay out of reach.
        start.Environment.Remove("HOME");
        start.Environment.Remove("XDG_CONFIG_HOME");
        foreach ((string name, string value) in environment)
        {
            start.Environment[name] = value;
        }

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
