using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace Loom.EntityFrameworkCore.Saving;

/// <summary>Makes batches that only collect their commands, because <see cref="Saver"/> runs them all together.</summary>
internal sealed class CommandBatches : IModificationCommandBatchFactory
{
    public ModificationCommandBatch Create() => new Batch();

    private sealed class Batch : ModificationCommandBatch
    {
        private readonly List<IReadOnlyModificationCommand> commands = [];

        public override IReadOnlyList<IReadOnlyModificationCommand> ModificationCommands => commands;

        public override bool RequiresTransaction => false;

        public override bool AreMoreBatchesExpected => false;

        public override bool TryAddCommand(IReadOnlyModificationCommand modificationCommand)
        {
            commands.Add(modificationCommand);
            return true;
        }

        public override void Complete(bool moreBatchesExpected) { }

        public override void Execute(IRelationalConnection connection) => throw DbErrors.NoSql();

        public override Task ExecuteAsync(
            IRelationalConnection connection,
            CancellationToken cancellationToken = default
        ) => throw DbErrors.NoSql();
    }
}

/// <summary>Keeps the value of one property in a JSON document as it is. EF Core would turn it into text for SQL.</summary>
internal sealed class Commands : IModificationCommandFactory
{
    public IModificationCommand CreateModificationCommand(
        in ModificationCommandParameters modificationCommandParameters
    ) => new Command(modificationCommandParameters);

    public INonTrackedModificationCommand CreateNonTrackedModificationCommand(
        in NonTrackedModificationCommandParameters modificationCommandParameters
    ) => new ModificationCommand(modificationCommandParameters);

    private sealed class Command(in ModificationCommandParameters parameters) : ModificationCommand(parameters)
    {
        protected override void ProcessSinglePropertyJsonUpdate(ref ColumnModificationParameters parameters) { }
    }
}
