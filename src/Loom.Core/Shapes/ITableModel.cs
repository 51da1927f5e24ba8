using Loom.Core.Model;

namespace Loom.Core.Shapes;

/// <summary>The model of a context, among that context's services. Loom.Testing asks it, and so needs no EF Core.</summary>
internal interface ITableModel
{
    /// <summary>Compares the model with the maps of a <see cref="ShapeFile"/>, by the rules that a server applies at its start.</summary>
    Task<TableForecast> CompareAsync(IReadOnlyDictionary<string, SavedMap> production, CancellationToken ct);
}

/// <summary>What the deployment of a model would meet.</summary>
/// <param name="Indexes">The indexes of each table of the model, by the name of its map.</param>
/// <param name="Refusals">The reasons why the first server would stop.</param>
/// <param name="NewRules">The rules that it would check against the stored rows.</param>
internal sealed record TableForecast(
    Dictionary<string, IndexDefinition[]> Indexes,
    string[] Refusals,
    string[] NewRules
);
