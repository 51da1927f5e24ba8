using Loom.Bench.Cluster;

namespace Loom.Bench.Wide;

/// <summary>Times each chosen case on Loom and on its peer, and reports the gaps.</summary>
internal sealed class WideRun(WideOptions options)
{
    public async Task<int> RunAsync(CancellationToken token)
    {
        Stage[] stages = Stage.Plan(options);
        if (stages.Length == 0)
        {
            return await FailAsync("None of these cases runs on these shapes through these interfaces. See --help.");
        }

        try
        {
            await MeasureAsync(stages, token);
            return 0;
        }
        catch (Exception exception) when (exception is FileNotFoundException or InvalidDataException)
        {
            // A program is missing, or an answer is wrong. The message says all, and a stack trace would bury it.
            return await FailAsync(exception.Message);
        }
    }

    private static async Task<int> FailAsync(string message)
    {
        await Console.Error.WriteLineAsync(message);
        return 1;
    }

    private async Task MeasureAsync(Stage[] stages, CancellationToken token)
    {
        await using Deployments deployments = new(options);
        await deployments.StartAsync(stages.SelectMany(stage => stage.Contestants), token);
        List<Gap> gaps = [];
        foreach (Stage stage in stages)
        {
            gaps.AddRange(await new StageRun(stage, deployments, options, token).RunAsync());
        }

        await Report.WriteAsync(options.Output, WideReport.Text(options, deployments.Peers, gaps), token);
    }
}
