using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>The rows of some slots, numbered from 0, for an operator that comes back to them later.</summary>
/// <param name="run">The run.</param>
/// <param name="slots">The slots.</param>
/// <param name="memory">Is charged for the rows.</param>
internal sealed class SavedRows(PlanRun run, int[] slots, Holding memory)
{
    private const int CellBytes = 16;

    private readonly RowPack[] packs = Array.ConvertAll(slots, slot => new RowPack(run.Reads[slot]));
    private readonly Segments<RowPack.Cell> cells = new();

    public int Count { get; private set; }

    /// <summary>Saves what the slots hold now.</summary>
    public void Add()
    {
        long bytes = CellBytes * slots.Length;
        for (int i = 0; i < slots.Length; i++)
        {
            cells.Add(packs[i].Add(run.Slots[slots[i]], ref bytes));
        }

        Count++;
        memory.Add(bytes);
    }

    /// <summary>Puts a saved row into the slots.</summary>
    public void Restore(int number)
    {
        run.Meter.Tick();
        for (int i = 0; i < slots.Length; i++)
        {
            run.Slots[slots[i]] = packs[i][cells[(number * slots.Length) + i]];
        }
    }
}
