"""Runs GitHub's workflows and composite actions from their files. .ci/workflows is the command."""
