using System.Reflection;

namespace Loom.TestSupport;

/// <summary>Compares the folders of a project with its table in docs/contribute/architecture.md.</summary>
internal static class Layers
{
    /// <summary>Returns each folder that the table lacks or invents, and each use of a folder that lies above its user.</summary>
    public static string[] FaultsOf(string project, Assembly assembly)
    {
        string[] layers = Read(project);
        IReadOnlyList<TypeUse> uses = TypeUses.Of(assembly);
        string[] folders = [.. uses.SelectMany(use => new[] { Name(use.Folder), Name(use.UsedFolder) }).Distinct()];

        // The list has the highest layer first.
        return
        [
            .. folders.Except(layers).Select(folder => $"The folder {folder} has no layer"),
            .. layers.Except(folders).Select(layer => $"The layer {layer} has no folder"),
            .. uses.Where(use => Array.IndexOf(layers, Name(use.UsedFolder)) < Array.IndexOf(layers, Name(use.Folder)))
                .Select(use =>
                    $"{use.Type} ({Name(use.Folder)}) uses {use.UsedType} ({Name(use.UsedFolder)}), which lies above it"
                )
                .Order(StringComparer.Ordinal),
        ];
    }

    private static string Name(string folder) => folder.Length == 0 ? "(facade)" : folder;

    /// <summary>The first column of the table below the heading of a project.</summary>
    private static string[] Read(string project) =>
        [
            .. File.ReadLines(Path.Combine(TestRun.Repository, "docs", "contribute", "architecture.md"))
                .SkipWhile(line => line != "### " + project)
                .SkipWhile(line => !line.StartsWith("|---", StringComparison.Ordinal))
                .Skip(1)
                .TakeWhile(line => line.StartsWith('|'))
                .Select(line => line.Split('|')[1].Trim()),
        ];
}
