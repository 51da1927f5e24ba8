using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Copying;

/// <summary>Kills a real process that copies into its store on disk.</summary>
[Category(Tier.Slow)]
public sealed class CopyCrashTests
{
    private const int Rows = 8000;

    [Test]
    public async Task A_killed_copy_resumes_without_duplicates_or_loss()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("loom-copy-");
        string file = Path.Combine(folder.FullName, "source.db");
        string data = Path.Combine(folder.FullName, "data");
        await using Notes source = Notes.OnSqlite(file);
        await source.FillAsync(Rows);
        foreach (string step in (string[])["Copying All: 2,000", "Linking All: 2,000"])
        {
            using WatchedProcess process = new();
            process.Start(
                Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet",
                [typeof(CopyCrashTests).Assembly.Location, "copy", file, data, step.Split(' ')[0]]
            );
            await process.WaitUntilSaysAsync(step);
            process.Kill();
        }

        await using (LoomStore store = await OpenAsync(data))
        {
            await using Notes target = Notes.OnLoom(store);
            Assert.That(await target.CountIntactAsync(), Is.InRange(2000, Rows - 1000));

            await source.CopyToAsync(target);

            Assert.That((await target.All.CountAsync(), await target.CountIntactAsync()), Is.EqualTo((Rows, Rows - 1)));
        }

        folder.Delete(recursive: true);
    }

    /// <summary>The work of the process. It waits before the end of a stage, so that a late kill still interrupts that stage.</summary>
    internal static async Task CopyAsync(string file, string data, LoomCopyStage last)
    {
        await using LoomStore store = await OpenAsync(data);
        await using Notes source = Notes.OnSqlite(file);
        await using Notes target = Notes.OnLoom(store);
        await source.CopyToAsync(target, new AtEachStep(Report));

        void Report(LoomCopyProgress step)
        {
            Console.Error.WriteLine(step);
            if (step.Stage == last && step.Rows == Rows - 1000)
            {
                _ = Console.ReadLine();
            }
        }
    }

    private static Task<LoomStore> OpenAsync(string data) =>
        LoomStore.OpenAsync(new LoomOptions { DataDirectory = data, SingleMember = true });
}
