using Loom.Scenarios.Processes;

namespace Loom.Scenarios.Transactions;

/// <summary>
/// A program with a voter in it. The line "run NAME ANOMALY" begins <see cref="RandomTransactions"/>, and "stop NAME"
/// ends them. The program ends with its input.
/// </summary>
internal static class TransactionProgram
{
    public const string Role = "transactions";

    public static async Task<int> RunAsync(string name, string directory, string members)
    {
        await using LoomStore store = await HolderProgram.OpenAsync(name, directory, members);
        while (await Console.In.ReadLineAsync() is { } line && line.Split(' ') is ["run", string map, string seeded])
        {
            using CancellationTokenSource stop = new();
            Task running = new RandomTransactions(store, map, Enum.Parse<Anomaly>(seeded)).RunAsync(stop.Token);
            await Task.WhenAny(running, Task.Run(Console.In.ReadLine));
            await stop.CancelAsync();
            await running;
            await Console.Out.WriteLineAsync($"stopped {map}");
        }

        return 0;
    }
}
